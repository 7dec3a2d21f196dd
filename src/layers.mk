# The folders of the source, and what each may use besides itself. This is the only
# copy of the table: make links programs and unit tests by it, and `make lint` checks
# includes and calls against it. docs/dev/architecture.md describes the folders.
#
# A folder is named by the last part of its path, unless DIR_NAME gives its path. The
# path of a header allows only what this header declares. Subfolders, such as those of
# src/node, are part of their folder. A row lists exactly what its folder includes or
# calls itself: `make lint` also fails if it allows more.

# The core makes a write durable on a majority.
USES_base  :=
USES_proto := base
USES_os    := base
USES_wal   := base proto src/os/vfs.h
USES_snap  := base proto src/os/vfs.h
USES_raft  := base proto/raftpb.h proto/message_check.h proto/message_extras.h
USES_node  := base proto os wal snap raft

# The state machine must do the same on all members.
USES_kv      := base proto/command.h
USES_machine := base proto os raft node kv

# The server connects the members, and serves clients.
USES_net       := base
USES_transport := base proto net src/os/time_text.h
USES_host      := base os node net transport
USES_httpapi   := base proto kv net src/node/raftnode.h src/node/machine_services.h src/node/policy/startup.h src/node/members/members.h \
                  $(patsubst %,src/machine/%.h,epochs machine time_to_revision requests revision_times) src/os/time_text.h
USES_server    := base proto os wal node kv machine net transport host httpapi

# The folders of every build.
ESSENTIAL := base proto os wal snap raft node net transport host kv machine httpapi server

# What modules and commands build on.
USES_rpc       := base proto net
USES_objstore  := base os net tls $(patsubst %,src/server/%.h,flag redact_secrets text_file)
USES_backup    := base proto os node kv machine net objstore src/server/advice.h src/server/options.h
USES_archive   := base proto os kv backup objstore httpapi/pair_json.h
USES_autopilot := base proto os wal node kv machine net archive backup objstore src/server/options.h
USES_client    := base proto os kv net rpc tls diagnosis httpapi/url_spellings.h \
                  httpapi/v2_and_consul_paths.h httpapi/log_position.h httpapi/page_paths.h \
                  $(patsubst %,src/server/%.h,flag options redact_secrets text_file)
USES_diagnosis := base src/net/addr.h src/os/time_text.h src/archive/survivor_lag.h src/autopilot/members_flag.h

# Modules of the server.
USES_tls          := base os net host server
USES_auth         := base proto os node kv machine net host server
USES_browser      := base node net transport httpapi server
USES_etcdapi      := base proto os node kv machine transport host httpapi server auth backup rpc
USES_changes      := base proto node kv machine net httpapi server
USES_pages        := base proto raft node kv machine net transport httpapi server diagnosis \
                     src/os/time_text.h src/modules/etcdapi/version.h
USES_etcdflags    := base proto os wal snap node kv machine net server backup client \
                     src/modules/etcdapi/version.h src/diagnosis/node_status.h
USES_archiver     := base proto os node kv machine host server archive backup objstore
USES_protection   := base proto os node kv machine net host server
USES_trial        := base proto os machine host server backup
USES_autopilot_io := base os net transport host server browser client init pages rpc autopilot tls \
                     src/backup/local_host.h src/objstore/age_keys.h src/diagnosis/status_survey.h
USES_init         := base proto node net transport server
USES_compress     := base server
USES_join         := base proto os wal node server client src/diagnosis/node_status.h

# The commands.
USES_cli := base proto os wal node kv net httpapi server archive backup client objstore diagnosis \
            src/rpc/frames.h src/autopilot/directory.h src/autopilot/members_flag.h $(patsubst %,src/modules/tls/%.h,pem_text secret tls)

# raftexample-dump, libetcdraft and libetcdraft-member.
USES_dump    := base proto os wal snap kv
USES_library := base proto os wal snap raft node
USES_member  := base proto os wal node net transport host \
                $(patsubst %,src/modules/tls/%.h,cert_expiry http_tls tls)

DIR_archiver     := src/modules/archive
DIR_autopilot_io := src/modules/autopilot
DIR_library      := src/lib/core
DIR_member       := src/lib/member

# What `make MODULES=` leaves out. The server calls its modules in this order.
OPTIONAL := tls auth browser etcdapi changes init autopilot_io pages etcdflags archiver protection \
            trial join compress cli rpc backup archive objstore autopilot client diagnosis dump library member
