# The folders of the source, and what each may use besides itself. This is the only
# copy of the table: make links programs and unit tests by it, and `make lint` checks
# includes and calls against it. docs/dev/architecture.md describes the folders.
#
# A folder is named by the last part of its path, unless DIR_NAME gives its path. The
# path of a header allows only what this header declares. Subfolders, such as those of
# src/node, are part of their folder. A row lists exactly what its folder includes or
# calls itself: `make lint` also fails if it allows more.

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
USES_machine   := base proto os raft node kv

# The server connects the members, and serves clients.
USES_net       := base
USES_transport := base proto net src/os/time_text.h
USES_host      := base os node net transport
USES_httpapi   := base proto kv net src/node/raftnode.h src/node/services.h src/node/policy/startup.h src/node/members/members.h \
                  $(patsubst %,src/machine/%.h,epochs machine moment requests times) src/os/time_text.h
USES_server    := base proto os wal node kv machine net transport host httpapi

# The folders of every build.
ESSENTIAL := base proto os wal snap raft node net transport host kv machine httpapi server

# What modules and commands build on.
USES_rpc       := base proto net
USES_depot     := base os net tls $(patsubst %,src/server/%.h,flag secrets text_file)
USES_backup    := base proto os node kv machine net depot src/server/advice.h src/server/options.h
USES_archive   := base proto os kv backup depot httpapi/pair_json.h
USES_seats     := base proto os wal node kv machine net archive backup depot src/server/options.h
USES_client    := base proto os kv net rpc tls verdict httpapi/spellings.h \
                  httpapi/foreign_paths.h httpapi/log_position.h httpapi/page_paths.h \
                  $(patsubst %,src/server/%.h,flag options secrets text_file)
USES_verdict   := base src/net/addr.h src/os/time_text.h src/archive/survivor.h src/seats/list.h

# Modules of the server.
USES_tls       := base os net host server
USES_auth      := base proto os node kv machine net host server
USES_browser   := base node net transport httpapi server
USES_etcdapi   := base proto os node kv machine transport host httpapi server auth backup rpc
USES_changes   := base proto node kv machine net httpapi server
USES_pages     := base proto raft node kv machine net transport httpapi server verdict \
                  src/os/time_text.h src/modules/etcdapi/version.h
USES_etcdflags := base proto os wal snap node kv machine net server backup client \
                  src/modules/etcdapi/version.h src/verdict/node_status.h
USES_archiver  := base proto os node kv machine host server archive backup depot
USES_protection := base proto os node kv machine net host server
USES_trial     := base proto os machine host server backup
USES_seating   := base os net transport host server browser client init pages rpc seats tls \
                  src/backup/local_host.h src/depot/age_keys.h src/verdict/survey.h
USES_init      := base proto node net transport server
USES_compress  := base server
USES_join      := base proto os wal node server client src/verdict/node_status.h

# The commands.
USES_cli       := base proto os wal node kv net httpapi server archive backup client depot verdict \
                  src/rpc/frames.h src/seats/directory.h src/seats/list.h $(patsubst %,src/modules/tls/%.h,pem_text secret tls)

# raftexample-dump, libetcdraft and libetcdraft-member.
USES_dump      := base proto os wal snap kv
USES_library   := base proto os wal snap raft node
USES_member    := base proto os wal node net transport host \
                  $(patsubst %,src/modules/tls/%.h,cert_watch http_tls tls)

DIR_archiver := src/modules/archive
DIR_seating  := src/modules/seats
DIR_library  := src/lib/core
DIR_member   := src/lib/member

# What `make MODULES=` leaves out. The server calls its modules in this order.
OPTIONAL := tls auth browser etcdapi changes init seating pages etcdflags archiver protection \
            trial join compress cli rpc backup archive depot seats client verdict dump library member
