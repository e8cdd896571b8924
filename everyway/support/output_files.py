"""Writes every file that everyway saves for a user: pictures, pages, JSON, tests, lemmas and accepted races.

A file is replaced atomically, so after an error or a kill it has either its old or its new content. Python source is
replaced only if everyway wrote it and nobody has edited it since, which a checksum in its first line shows.
"""

import errno
import os
import re
import shutil
import stat
import sys
import zlib
from contextlib import suppress
from pathlib import Path

from .errors import UsageError

_PYTHON_SUFFIXES = (".py", ".pyi", ".pyw", ".ipynb")
_PYTHON_SHEBANG = re.compile(rb"#!.*(python|\buv\b)")
_MAX_GENERATED_BYTES = 64 * 2**20
_STANDARD_OUTPUTS = (1, 2)
_CANNOT_RENAME = (errno.EACCES, errno.EPERM, errno.EBUSY, errno.EROFS)
"""The errors for a writable file in a folder that is not, or that is mounted on its own, as in a container."""


def write_file(path: Path, content: str | bytes) -> None:
    """Save text as UTF-8, or bytes, and create the folder if necessary.

    A symbolic link is followed, and a file keeps its permissions. A device, a pipe or an open descriptor such as
    ``/dev/stdout`` is written to, and not replaced.

    Raises:
        UsageError: if the file is Python source.
        OSError: if the file cannot be written. It then has its old content.
    """
    if _is_regular(path) and _is_python(path):
        raise UsageError(f"{path} is Python source, and was not overwritten. Name another file.")
    _write(path, content)


def write_python(path: Path, source: str) -> None:
    """Save generated Python source, as ``write_file`` saves other text.

    Raises:
        UsageError: if the file has content that everyway did not write.
        OSError: if the file cannot be written.
    """
    require_generated(path)
    _write(path, _header(source) + source)


def require_generated(path: Path) -> None:
    """Raise ``UsageError`` unless ``write_python`` may write to a path. Call this before long work, to fail early."""
    if not has_content(path):
        return
    with path.open(encoding="utf-8-sig", errors="replace") as file:
        header, _, source = file.read(_MAX_GENERATED_BYTES).partition("\n")
    if header.strip() != _header(source).strip():
        raise UsageError(
            f"{path} was not overwritten, because it has content that everyway did not write. Name another file."
        )


def has_content(path: Path) -> bool:
    """Return whether writing to a path would replace anything. That is not so for an empty file, a device or a pipe."""
    return _is_regular(path) and path.stat().st_size > 0


def _header(source: str) -> str:
    # Git and editors change line endings and trailing spaces, which is no edit worth keeping.
    normalized = "\n".join(line.rstrip() for line in source.rstrip().splitlines())
    checksum = zlib.crc32(_encode(normalized))
    return (
        f"# Written by everyway, which may replace this file unless you edit it (checksum {checksum:08x}).\n"
    )


def _encode(text: str) -> bytes:
    return text.encode(errors="backslashreplace")  # an argument that is not UTF-8 contains surrogates


def _is_regular(path: Path) -> bool:
    """Return whether writing to a path would replace the content of an existing file."""
    return path.is_file() and _open_descriptor(path) is None


def _is_python(path: Path) -> bool:
    if any(name.suffix.lower() in _PYTHON_SUFFIXES for name in (path, path.resolve())):
        return True
    with suppress(PermissionError), path.open("rb") as file:
        return _PYTHON_SHEBANG.match(file.readline(200)) is not None
    return False


def _open_descriptor(path: Path) -> int | None:
    """Return the descriptor of this process that a path such as ``/dev/stdout`` or ``/dev/fd/3`` stands for."""
    try:
        status = path.stat()
    except OSError:
        return None
    if path.name.isdecimal() and path.parent.resolve() == Path("/dev/fd").resolve():
        return int(path.name)
    if stat.S_ISREG(status.st_mode) and not path.is_symlink():
        return None
    for descriptor in _STANDARD_OUTPUTS:
        with suppress(OSError):  # the descriptor is closed
            if os.path.samestat(status, os.fstat(descriptor)):
                return descriptor
    return None


def _write(path: Path, content: str | bytes) -> None:
    data = _encode(content) if isinstance(content, str) else content
    try:
        descriptor = _open_descriptor(path)
        if descriptor is not None:
            _write_to_descriptor(descriptor, data)
        elif path.exists() and not path.is_file():
            path.write_bytes(data)  # a device or a named pipe
        else:
            _replace(Path(os.path.realpath(path)), data)
    except OSError as error:
        # The error names the temporary file, or none.
        raise OSError(error.errno, error.strerror, str(path)) from None


def _write_to_descriptor(descriptor: int, data: bytes) -> None:
    """Write after what has been printed. Opening the path again would truncate a file that the shell redirects to."""
    for stream in (sys.__stdout__, sys.__stderr__):
        if stream is not None:
            stream.flush()
    with open(descriptor, "wb", closefd=False) as file:
        file.write(data)


def _replace(target: Path, data: bytes) -> None:
    try:
        os.close(os.open(target, os.O_WRONLY))  # a rename alone would also replace a read-only file
    except FileNotFoundError:
        target.parent.mkdir(parents=True, exist_ok=True)
    try:
        _write_and_rename(target, data)
    except OSError as error:
        if error.errno not in _CANNOT_RENAME or not target.exists():
            raise
        _overwrite(target, data)


def _write_and_rename(target: Path, data: bytes) -> None:
    temporary = target.with_name(f".everyway-{os.urandom(8).hex()}.part")
    try:
        with temporary.open("xb") as file:
            if target.exists():
                _copy_permissions(target, temporary)
            file.write(data)
            file.flush()
            os.fsync(file.fileno())  # some file systems report a full disk only now
        temporary.replace(target)
    finally:
        with suppress(OSError):
            temporary.unlink()


def _copy_permissions(source: Path, target: Path) -> None:
    status = source.stat()
    if hasattr(os, "chown"):
        with suppress(OSError):  # the group may be one that this user is not in
            os.chown(target, -1, status.st_gid)
        with suppress(OSError):  # only root may give a file away
            os.chown(target, status.st_uid, -1)
    with suppress(OSError):  # some file systems have no permissions
        shutil.copystat(source, target)
    os.utime(target)  # copystat has also copied the times


def _overwrite(target: Path, data: bytes) -> None:
    """Overwrite a file in place. It grows first, so that a full disk shows before the old content is touched."""
    old_size = target.stat().st_size
    try:
        with target.open("ab") as file:
            file.write(data[old_size:])
    except OSError:
        os.truncate(target, old_size)
        raise
    with target.open("r+b") as file:
        file.write(data)
        file.truncate()
