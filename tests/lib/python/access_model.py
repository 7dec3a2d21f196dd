"""A small model of who may do what in a cluster with a secret. It follows docs/secure.md, and
knows nothing of how the product stores users."""

from dataclasses import dataclass, field

ADMIN = ("--admin",)
NEVER = float("inf")


@dataclass(frozen=True)
class Credential:
    """Something that was issued once. The model decides whether it still works."""

    kind: str  # "secret", "file", "password" or "token"
    text: str  # the path of a certificate, the password, or the token
    user: str = ""
    secret: str = ""  # the line of the secret with which it was made
    end_day: float = NEVER


@dataclass
class User:
    # Each right is ADMIN, or a flag and its prefix, such as ("--read", "/a/").
    rights: set[tuple[str, ...]]
    files: list[Credential] = field(default_factory=list)  # the newest is last
    password: Credential | None = None
    tokens: set[Credential] = field(default_factory=set)


def opens(prefix: str, key: str) -> bool:
    if prefix.endswith(("/", "*")):
        return key.startswith(prefix.removesuffix("*"))
    return key == prefix or key.startswith(prefix + "/")


def allows(rights, flag: str, key: str) -> bool:
    """Return whether `rights` allow for `key` what `flag` does."""
    return ADMIN in rights or any(right[0] in (flag, "--write") and opens(right[1], key) for right in rights)


def merged(rights):
    """For one prefix, --write takes the place of --read."""
    return {right for right in rights if right[0] != "--read" or ("--write", right[1]) not in rights}


@dataclass
class Model:
    secrets: set[str]  # the lines that most members have
    users: dict[str, User] = field(default_factory=dict)
    day: int = 0

    def rights_of(self, credential: Credential):
        """Return the rights of a credential, or None if it is no login."""
        user = self.users.get(credential.user)
        if credential.secret not in self.secrets or self.day > credential.end_day:
            return None
        if credential.kind == "secret":
            return {ADMIN}
        is_known = user is not None and credential in (*user.files, user.password, *user.tokens)
        return user.rights if is_known else None

    def end_tokens(self):
        for user in self.users.values():
            user.tokens.clear()
