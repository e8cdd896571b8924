"""Entry point for ``python -m everyway``."""

from everyway.cli import main

if __name__ == "__main__":  # MPI worker processes import this module too
    main()
