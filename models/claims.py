"""The public names of ``everyway.claims``, at the path under which they were released."""

from everyway.claims import CLAIMS, SYSTEMS, Calculation, Case, Claim, Expected, Ruling, claims_of

__all__ = ["CLAIMS", "SYSTEMS", "Calculation", "Case", "Claim", "Expected", "Ruling", "claims_of"]
