# The folders of the source, and what each may use besides itself. This is the only
# copy of the table: make links programs and unit tests by it, and `make lint` checks
# includes and calls against it. docs/architecture.md describes the folders.
#
# A folder is named by the last part of its path, unless DIR_NAME gives its path. The
# path of a header allows only what this header declares.

# Ring 1 makes a write durable on a majority.
USES_base      :=
USES_proto     := base
USES_os        := base
USES_wal       := base proto src/os/vfs.h
USES_snap      := base proto src/os/vfs.h
USES_raft      := base proto/raftpb.h proto/message_check.h
USES_node      := base proto os wal snap raft

# Ring 3 is the state machine, which must do the same on all members.
USES_kv        := base proto/command.h
USES_machine   := $(USES_node) node kv

# Ring 2 connects the members, and serves clients.
USES_members   := $(USES_node) node
USES_net       := base
USES_transport := base proto net src/os/time_text.h
USES_host      := $(USES_members) members net transport
USES_httpapi   := base proto kv net src/node/raftnode.h src/node/startup.h src/members/members.h \
                  $(patsubst %,src/machine/%.h,machine moment requests times)
USES_server    := $(USES_host) host kv machine httpapi

RINGS := $(USES_server) server

# What modules and commands build on.
USES_rpc       := $(RINGS)
USES_backup    := $(RINGS)
USES_archive   := $(RINGS) backup
USES_client    := $(RINGS) rpc tls

# Modules of the server.
USES_tls       := $(RINGS)
USES_auth      := $(RINGS)
USES_browser   := $(RINGS)
USES_etcdapi   := $(RINGS) auth backup rpc
USES_changes   := $(RINGS)
USES_pages     := $(RINGS) src/modules/etcdapi/version.h
USES_etcdflags := $(RINGS) backup client src/modules/etcdapi/version.h
USES_archiver  := $(RINGS) archive
USES_join      := $(RINGS) client

# The commands.
USES_cli       := $(RINGS) archive backup client

# raftexample-dump, libetcdraft and libetcdraft-member.
USES_dump      := $(USES_node) kv
USES_library   := $(USES_node) node
USES_member    := $(RINGS) src/modules/tls/tls.h src/modules/tls/http_tls.h

DIR_archiver := src/modules/archive
DIR_library  := src/lib/core
DIR_member   := src/lib/member

# What `make MODULES=` leaves out. The server calls its modules in this order.
OPTIONAL := tls auth browser etcdapi changes pages etcdflags archiver join cli \
            rpc backup archive client dump library member
