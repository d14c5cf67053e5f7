"""Who is calling and with which rights: credentials, the request context, and commands on the caller's behalf."""
