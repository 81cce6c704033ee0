"""What differs between Linux, macOS and Windows. No other package tests the platform."""
