"""The configurations, and what carries over between them."""
