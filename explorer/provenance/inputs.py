"""The former path of ``everyway.inspection.inputs``."""

from everyway.inspection.inputs import Inputs, merge_inputs, recording_inputs

__all__ = ["Inputs", "merge_inputs", "recording_inputs"]
