"""Fences a write to your own PostgreSQL at DATABASE_URL. Needs psycopg, and the SQL of docs/guide/locks.md."""

import os

import psycopg

import hedgerow

with hedgerow.connect("http://127.0.0.1:9090", close_on_signal=True) as cluster:
    with psycopg.connect(os.environ["DATABASE_URL"]) as db, cluster.lock("invoices") as held, db.transaction():
        db.execute("SELECT fence(%s, %s)", [held.name, held.token])  # raises for a former holder
        db.execute("INSERT INTO invoices SELECT coalesce(max(number), 0) + 1 FROM invoices")
