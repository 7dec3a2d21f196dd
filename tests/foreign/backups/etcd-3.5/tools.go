//go:build tools

// Keep this release of etcd below 3.5.20: test_takeover.py needs one whose
// database has wrong members.
package tools

import _ "go.etcd.io/etcd/server/v3"
