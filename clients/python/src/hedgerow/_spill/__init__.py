"""Spill stores: records in the memory and on the disks of the cluster."""
