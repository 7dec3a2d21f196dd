// Package programs runs the test of SeaweedFS for its filer's store in etcd, which contains the names and attributes of
// files. The servers, the certificate and the user are taken from the environment.
package programs

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/seaweedfs/seaweedfs/weed/filer/etcd"
	"github.com/seaweedfs/seaweedfs/weed/filer/store_test"
)

// settings reads settings from variables with the prefix WEED_. The map has the defaults that the store sets.
type settings map[string]string

func (s settings) GetString(key string) string {
	return cmp.Or(os.Getenv("WEED_"+strings.ToUpper(key)), s[key])
}

func (settings) GetBool(string) bool            { return false }
func (settings) GetInt(string) int              { return 0 }
func (settings) GetStringSlice(string) []string { return nil }

func (s settings) SetDefault(key string, value any) { s[key] = fmt.Sprint(value) }

func TestStore(t *testing.T) {
	store := &etcd.EtcdStore{}
	if err := store.Initialize(settings{}, ""); err != nil {
		t.Fatal(err)
	}
	defer store.Shutdown()
	store_test.TestFilerStore(t, store)
}
