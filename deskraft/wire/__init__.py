"""HTTP response types, shared by the server (encoding, OpenAPI) and the client (decoding).

Members of two versions may answer one client. So a reader ignores fields that it does not know, and a field that comes after a release has a
default, for older members do not send it; a set of words that may grow is `fields.known`.

Bodies of requests are beside their handlers in `deskraft.api`: there unknown fields are refused, and limits are those of the state.
"""
