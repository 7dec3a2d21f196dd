package kubernetes

import (
	"context"
	"fmt"
	"path"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apiserver/pkg/apis/example"
	"k8s.io/apiserver/pkg/features"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/cacher"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"
)

// watchCache is the cache of an API server above a store. It answers a list at the newest revision from memory, after a
// progress notification has confirmed that it has all changes up to this revision.
type watchCache struct {
	storage.Interface
	cacher *cacher.Cacher
	store  *store
}

// podAttributes returns the labels and fields by which a list or watch selects pods.
func podAttributes(object runtime.Object) (labels.Set, fields.Set, error) {
	pod, ok := object.(*example.Pod)
	if !ok {
		return nil, nil, fmt.Errorf("%T is no pod", object)
	}
	return pod.Labels, fields.Set{
		"metadata.name":      pod.Name,
		"metadata.namespace": pod.Namespace,
		"spec.nodeName":      pod.Spec.NodeName,
		"spec.restartPolicy": string(pod.Spec.RestartPolicy),
		"status.phase":       string(pod.Status.Phase),
	}, nil
}

func nodeOf(object runtime.Object) string { return object.(*example.Pod).Spec.NodeName }

// keyOf returns the key of a pod. Unlike storage.NamespaceKeyFunc, it accepts one without a name, which KeySchema stores.
func keyOf(object runtime.Object) (string, error) {
	pod := object.(*example.Pod)
	return podPrefix + path.Join(pod.Namespace, pod.Name), nil
}

// newWatchCache returns a cache that has loaded its first list.
func newWatchCache(t *testing.T, keys scope) *watchCache {
	t.Helper()
	s := newStore(t, "/registry", keys)
	c, err := cacher.NewCacherFromConfig(cacher.Config{
		Storage:             s,
		Versioner:           s.Versioner(),
		GroupResource:       podResource,
		EventsHistoryWindow: cacher.DefaultEventFreshDuration,
		ResourcePrefix:      podPrefix,
		KeyFunc:             keyOf,
		GetAttrsFunc:        podAttributes,
		IndexerFuncs:        storage.IndexerFuncs{"spec.nodeName": nodeOf},
		Indexers: &cache.Indexers{
			"f:spec.nodeName":      func(o any) ([]string, error) { return []string{o.(*example.Pod).Spec.NodeName}, nil },
			"f:metadata.namespace": func(o any) ([]string, error) { return []string{o.(*example.Pod).Namespace}, nil },
		},
		NewFunc:     newPod,
		NewListFunc: newPodList,
		Codec:       codec,
		Clock:       clock.RealClock{},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Stop)
	if err := c.Wait(t.Context()); err != nil {
		t.Fatal(err)
	}
	delegator := cacher.NewCacheDelegator(c, s)
	t.Cleanup(delegator.Stop)
	return &watchCache{Interface: delegator, cacher: c, store: s}
}

// compact also notifies the cache, which otherwise checks only every 15 seconds.
func (c *watchCache) compact(ctx context.Context, t *testing.T, resourceVersion string) {
	t.Helper()
	c.store.compact(ctx, t, resourceVersion)
	if err := c.cacher.Compact(resourceVersion); err != nil {
		t.Fatal(err)
	}
}

func (c *watchCache) lists() *storagetesting.KubernetesRecorder {
	return c.store.client.Kubernetes.(*storagetesting.KubernetesRecorder)
}

// patientCache creates objects, and waits until they are in the cache.
type patientCache struct{ *watchCache }

func (c patientCache) Create(ctx context.Context, key string, object, out runtime.Object, ttl uint64) error {
	if err := c.watchCache.Create(ctx, key, object, out, ttl); err != nil {
		return err
	}
	return wait.PollUntilContextTimeout(ctx, 10*time.Millisecond, wait.ForeverTestTimeout, true,
		func(ctx context.Context) (bool, error) {
			cached := newPod()
			err := c.Get(ctx, key, storage.GetOptions{ResourceVersion: "0"}, cached)
			if storage.IsNotFound(err) {
				return false, nil
			}
			return equality.Semantic.DeepEqual(cached, out), err
		})
}

func TestWatchCache(t *testing.T) {
	for _, test := range ofObjects {
		t.Run(test.name, func(t *testing.T) {
			test.run(t.Context(), t, newWatchCache(t, namespaced))
		})
	}
	for _, test := range ofInitialEvents {
		t.Run(test.name, func(t *testing.T) {
			test.run(t.Context(), t, patientCache{newWatchCache(t, namespaced)})
		})
	}
	t.Run("ClusterScopedWatch", func(t *testing.T) {
		storagetesting.RunTestClusterScopedWatch(t.Context(), t, newWatchCache(t, clusterScoped))
	})
	for _, test := range []struct {
		name string
		run  func(context.Context, *testing.T, *watchCache)
	}{
		{"Get", func(ctx context.Context, t *testing.T, c *watchCache) {
			storagetesting.RunTestGet(ctx, t, c, c.store.increaseRevision)
		}},
		{"ListContinuation", func(ctx context.Context, t *testing.T, c *watchCache) {
			storagetesting.RunTestListContinuation(ctx, t, c, anyCalls)
		}},
		{"ListPaginationRareObject", func(ctx context.Context, t *testing.T, c *watchCache) {
			storagetesting.RunTestListPaginationRareObject(ctx, t, c, anyCalls)
		}},
		{"ListContinuationWithFilter", func(ctx context.Context, t *testing.T, c *watchCache) {
			storagetesting.RunTestListContinuationWithFilter(ctx, t, c, anyCalls)
		}},
		{"WatchDispatchBookmarkEvents", func(ctx context.Context, t *testing.T, c *watchCache) {
			storagetesting.RunTestWatchDispatchBookmarkEvents(ctx, t, c, true)
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			test.run(t.Context(), t, newWatchCache(t, namespaced))
		})
	}
}

// TestWatchCacheLists tests lists at the newest revision, with and without older states in the cache.
func TestWatchCacheLists(t *testing.T) {
	for _, bySnapshot := range []bool{false, true} {
		run := func(name string, test func(context.Context, *testing.T, *watchCache)) {
			t.Run(fmt.Sprintf("%s/bySnapshot=%v", name, bySnapshot), func(t *testing.T) {
				enable(t, features.ListFromCacheSnapshot, bySnapshot)
				test(t.Context(), t, newWatchCache(t, namespaced))
			})
		}
		run("List", func(ctx context.Context, t *testing.T, c *watchCache) {
			storagetesting.RunTestList(ctx, t, c, c.compact, true, c.lists())
		})
		run("ConsistentList", func(ctx context.Context, t *testing.T, c *watchCache) {
			storagetesting.RunTestConsistentList(ctx, t, c, c.store.increaseRevision, true, true, bySnapshot)
		})
		run("GetListNonRecursive", func(ctx context.Context, t *testing.T, c *watchCache) {
			storagetesting.RunTestGetListNonRecursive(ctx, t, c.store.increaseRevision, c)
		})
	}
}
