"""PostgreSQL: the private server, its starting data, and the proxy for its wire protocol."""
