"""What ``everyway.code`` and ``everyway.live`` both need of PostgreSQL: its programs and its lexical syntax."""
