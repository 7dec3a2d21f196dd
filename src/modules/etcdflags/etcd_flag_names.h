/* Our messages often mention flags. An operator who started the node with
 * etcd's flags cannot use ours, so we replace them in the text. For example:
 *
 *   Flag of raftexample  Replacement
 *   --listen-peers       --listen-peer-urls, found in etcd_flag_table.h
 *   --level 3            RAFTEXAMPLE_LEVEL=3, because etcd has no such flag
 *
 * If a message needs more than different flags, src/server/advice.c has a
 * separate version of it. */

#ifndef SRC_MODULES_ETCDFLAGS_ETCD_FLAG_NAMES_H
#define SRC_MODULES_ETCDFLAGS_ETCD_FLAG_NAMES_H

/* Return a copy of `text` in which our flags are replaced by etcd's. The caller
 * frees it. This is a flag_renamer (src/base/flag_names.h). */
char *etcd_words_rename_flags(const char *text);

#endif /* SRC_MODULES_ETCDFLAGS_ETCD_FLAG_NAMES_H */
