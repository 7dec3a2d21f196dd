"""Write and read the folders of `import DIR` and `export --into DIR`."""

import os

LIST = ".raftexample-files"


def write_files(folder, files):
    for name, content in files.items():
        path = os.path.join(os.fsencode(folder), os.fsencode(name))
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "wb") as f:
            f.write(content)


def read_files(folder):
    """Return the content of each file by its relative name, without the list of an export."""
    files = {}
    for parent, _, names in os.walk(folder):
        for name in names:
            with open(os.path.join(parent, name), "rb") as f:
                files[os.path.relpath(f.name, folder)] = f.read()
    files.pop(LIST, None)
    return files


def read_tree(folder):
    """Like read_files, but return each content together with whether the file is executable."""
    return {
        name: (content, os.stat(os.path.join(folder, name)).st_mode & 0o100 != 0)
        for name, content in read_files(folder).items()
    }
