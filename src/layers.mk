# The folders of the source, and what each may use besides itself. This is the only
# copy of the table: make links programs and unit tests by it, and `make lint` checks
# includes and calls against it. docs/dev/architecture.md describes the folders.
#
# A folder is named by the last part of its path, unless DIR_NAME gives its path. The
# path of a header allows only what this header declares. Subfolders, such as those of
# src/node, are part of their folder.

# The core makes a write durable on a majority.
USES_base      :=
USES_proto     := base
USES_os        := base
USES_wal       := base proto src/os/vfs.h
USES_snap      := base proto src/os/vfs.h
USES_raft      := base proto/raftpb.h proto/message_check.h proto/message_extras.h
USES_node      := base proto os wal snap raft

# The state machine must do the same on all members.
USES_kv        := base proto/command.h
USES_machine   := $(USES_node) node kv

# The server connects the members, and serves clients.
USES_net       := base
USES_transport := base proto net src/os/time_text.h
USES_host      := $(USES_node) node net transport
USES_httpapi   := base proto kv net src/node/raftnode.h src/node/services.h src/node/policy/startup.h src/node/members/members.h \
                  $(patsubst %,src/machine/%.h,machine moment requests times) src/os/time_text.h
USES_server    := $(USES_host) host kv machine httpapi

# The folders of every build.
ESSENTIAL := $(USES_server) server

# What modules and commands build on.
USES_rpc       := $(ESSENTIAL)
USES_depot     := $(ESSENTIAL) tls
USES_backup    := $(ESSENTIAL) depot
USES_archive   := $(ESSENTIAL) backup depot
USES_seats     := $(ESSENTIAL) backup archive depot
USES_client    := $(ESSENTIAL) rpc tls

# Modules of the server.
USES_tls       := $(ESSENTIAL)
USES_auth      := $(ESSENTIAL)
USES_browser   := $(ESSENTIAL)
USES_etcdapi   := $(ESSENTIAL) auth backup rpc
USES_changes   := $(ESSENTIAL)
USES_pages     := $(ESSENTIAL) src/modules/etcdapi/version.h
USES_etcdflags := $(ESSENTIAL) backup client src/modules/etcdapi/version.h
USES_archiver  := $(ESSENTIAL) archive backup depot
USES_protection := $(ESSENTIAL)
USES_seating   := $(ESSENTIAL) browser client pages rpc seats tls src/depot/age_keys.h
USES_compress  := $(ESSENTIAL)
USES_join      := $(ESSENTIAL) client

# The commands.
USES_cli       := $(ESSENTIAL) archive backup client depot src/seats/directory.h src/seats/list.h

# raftexample-dump, libetcdraft and libetcdraft-member.
USES_dump      := $(USES_node) kv
USES_library   := $(USES_node) node
USES_member    := $(ESSENTIAL) $(patsubst %,src/modules/tls/%.h,cert_watch http_tls tls)

DIR_archiver := src/modules/archive
DIR_seating  := src/modules/seats
DIR_library  := src/lib/core
DIR_member   := src/lib/member

# What `make MODULES=` leaves out. The server calls its modules in this order.
OPTIONAL := tls auth browser etcdapi changes seating pages etcdflags archiver protection \
            join compress cli rpc backup archive depot seats client dump library member
