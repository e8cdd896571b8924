"""The modelling language and its reference semantics.

A protocol (``protocol.py``) has nodes (``node.py``) whose methods are handlers (``handler.py``) that return
steps (``step.py``) and send messages (``message.py``) over a network (``network.py``), or call each other
(``calls.py``). With a fault budget (``faults.py``) it makes a system (``system.py``): a transition system over
worlds (``world.py``) whose steps are actions (``action.py``), watched by observers (``observer.py``). ``rounds.py``
says where late timeouts fire, with the ``components.py`` of a graph, and ``map.py`` has a map that a state can hold.
Nothing here knows how a system is explored.

Nodes may share variables, such as a table (``variables.py``). A protocol that has nothing else (``shared.py``) is a
transition system by itself. What both kinds of models have in common is in ``model.py``.

``plain.py`` writes values for JSON.

``behaviour.py`` calls handlers and caches their results, so a result may depend on nothing but the arguments.
``model_code.py`` finds the functions and variables of a model, in bytecode (``references.py``) and in objects
(``contents.py``). ``determinism.py`` recompiles the functions to expose dependence on set order, clocks and randomness,
``dropped_steps.py`` finds steps that are never returned, and ``equality.py`` rejects values that are equal but
distinguishable.
"""

from .action import Action, Kind
from .assumption import Assumption, assume
from .errors import EverywayError, ModelError, UsageError, did_you_mean
from .fairness import Fairness, Strength
from .faults import FAULT_KINDS, NO_FAULTS, Budget, Faults, Timeouts, at_most
from .handler import REMOVED, choice, on, restart, suspect, timeout
from .map import Map
from .message import Envelope, Message, NodeId
from .model import Model, Parameter, parameter
from .network import Network
from .node import Node, Process, durable, role_of, volatile
from .observer import Event, Observer
from .protocol import Protocol
from .shared import Shared, action
from .step import LATER, Step, Steps
from .system import System
from .timing import Timing
from .variables import each, one_of
from .world import World

__all__ = [
    "FAULT_KINDS",
    "LATER",
    "NO_FAULTS",
    "REMOVED",
    "Action",
    "Assumption",
    "Budget",
    "Envelope",
    "Event",
    "EverywayError",
    "Fairness",
    "Faults",
    "Kind",
    "Map",
    "Message",
    "Model",
    "ModelError",
    "Network",
    "Node",
    "NodeId",
    "Observer",
    "Parameter",
    "Process",
    "Protocol",
    "Shared",
    "Step",
    "Steps",
    "Strength",
    "System",
    "Timeouts",
    "Timing",
    "UsageError",
    "World",
    "action",
    "assume",
    "at_most",
    "choice",
    "did_you_mean",
    "durable",
    "each",
    "on",
    "one_of",
    "parameter",
    "restart",
    "role_of",
    "suspect",
    "timeout",
    "volatile",
]
