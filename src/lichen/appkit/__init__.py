"""Code that built-in apps and features share. Unlike the SDK, it may change in any release."""
