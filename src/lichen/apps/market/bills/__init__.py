"""Bills that one person has paid for several. Each share is an entry in an account."""
