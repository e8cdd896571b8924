"""The picture and the page of a run against real servers: ``log`` holds the data, ``svg`` and ``page`` draw it."""
