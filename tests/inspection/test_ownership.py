"""The location of a file decides whose code it is."""

import json
import math
import os

import attrs
import numpy
import pytest

from everyway import Node
from everyway.inspection.ownership import Owner, owner_of, owner_of_class, owner_of_file
from everyway.language import node


@pytest.mark.parametrize(
    ("file", "module", "owner"),
    [
        ("/project/model.py", "model", Owner.USER),
        ("/project/mailbox.py", "mailbox", Owner.USER),
        ("/project/coverage.py", "coverage", Owner.USER),
        ("/project/my-site-packages-tool/model.py", "model", Owner.USER),
        (os.path.dirname(os.__file__) + "-projects/model.py", "model", Owner.USER),
        ("", "__main__", Owner.USER),
        ("/project/.venv/lib/python3.12/site-packages/redis/lock.py", "redis.lock", Owner.LIBRARY),
        ("/usr/lib/python3/dist-packages/six.py", "", Owner.LIBRARY),
        (attrs.__file__, "", Owner.RUNTIME),
        ("/project/vendor/_pytest/assertion/rewrite.py", "_pytest.assertion.rewrite", Owner.RUNTIME),
        (json.__file__, "", Owner.RUNTIME),
        (os.path.realpath(json.__file__), "json", Owner.RUNTIME),
        (getattr(math, "__file__", ""), "math", Owner.RUNTIME),
        ("<frozen os>", "", Owner.RUNTIME),
        (node.__file__, "", Owner.RUNTIME),
    ],
    ids=lambda value: os.path.basename(str(value)),
)
def test_the_owner_of_a_file(file, module, owner):
    assert owner_of_file(file, module) is owner


def test_the_owner_of_a_class():
    class Mine: ...

    owners = [owner_of_class(kind) for kind in (Mine, numpy.ndarray, Node, int)]
    assert owners == [Owner.USER, Owner.LIBRARY, Owner.RUNTIME, Owner.RUNTIME]


def test_only_an_installed_package_can_be_trusted():
    assert owner_of(vars(numpy), ["numpy"]) is Owner.RUNTIME
    assert owner_of({"__name__": "numpy", "__file__": "/project/numpy.py"}, ["numpy"]) is Owner.USER
