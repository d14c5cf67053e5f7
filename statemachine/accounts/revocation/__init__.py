"""What ends which kind of access."""
