"""Runs independent checks in this process, in local worker processes, or on a Dask or MPI cluster."""
