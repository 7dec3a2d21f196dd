/* Parses etcd's configuration file (--config-file), which is YAML or JSON.
 *
 * A key can have one value or a list of values, and a section can group further
 * keys. We refuse anything that is nested deeper. Like etcd, we only use the
 * first YAML document. The caller reads the file, so we do no I/O.
 *
 *   name: db1                        # a comment
 *   log-outputs: [stderr]
 *   client-transport-security:
 *     cert-file: /etc/etcd/db1.crt
 *
 * Counterpart: etcd server/embed config.go, which reads it with
 * sigs.k8s.io/yaml.
 * Differs: we accept a string in place of a number, and a list in place of a
 * comma-separated string. */

#ifndef SRC_MODULES_ETCDFLAGS_ETCD_CONFIG_FILE_H
#define SRC_MODULES_ETCDFLAGS_ETCD_CONFIG_FILE_H

#include "src/base/common.h"
#include "src/base/err.h"

/* Called for each key that has a value. A list arrives as one comma-separated
 * string. `section` is "" for a top-level key, and both names are in lower
 * case. The strings are only valid during the call. */
typedef int etcd_file_cb(void *ctx, const char *section, const char *key,
                         const char *value, struct errmsg *em);

/* Call `cb` for each setting in the text of a configuration file. Returns
 * ERR_INVALID if the text is not valid, or if `cb` fails. `em` then begins with
 * the line number. */
MUST_CHECK int etcd_file_read(struct bytes text, etcd_file_cb *cb, void *ctx,
                              struct errmsg *em);

#endif /* SRC_MODULES_ETCDFLAGS_ETCD_CONFIG_FILE_H */
