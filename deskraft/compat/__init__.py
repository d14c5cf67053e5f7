"""Code that exists only for what earlier releases offered or stored."""
