"""A node's public interface: HTTP endpoints, authentication and the web page."""
