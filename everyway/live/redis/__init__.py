"""Redis and Valkey: the private server, its starting data, and the proxy for its protocol."""
