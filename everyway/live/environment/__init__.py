"""What a live test runs in: its private servers, its start date, and the guard against other servers."""
