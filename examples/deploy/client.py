"""Writes a key to a deployed cluster. Needs HEDGEROW_SERVER and HEDGEROW_TOKEN."""

import os

import hedgerow

with hedgerow.connect(os.environ["HEDGEROW_SERVER"], token=os.environ["HEDGEROW_TOKEN"]) as cluster:
    cluster.put("greeting", "hello from Python")
