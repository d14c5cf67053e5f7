"""What people would build instead: the same four calls by aiohttp, on PostgreSQL, etcd or rqlite."""
