package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	kubeclient "go.etcd.io/etcd/client/v3/kubernetes"
	"k8s.io/apimachinery/pkg/api/apitesting"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apiserver/pkg/apis/example"
	examplev1 "k8s.io/apiserver/pkg/apis/example/v1"
	"k8s.io/apiserver/pkg/features"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/etcd3"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"
	"k8s.io/apiserver/pkg/storage/value"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/component-base/featuregate"
	featuregatetesting "k8s.io/component-base/featuregate/testing"
	"k8s.io/utils/clock"
)

var (
	codec       runtime.Codec
	podResource = schema.GroupResource{Resource: "pods"}
)

const podPrefix = "/pods/"

// scope says whether the key of an object contains its namespace.
type scope bool

const (
	namespaced    scope = true
	clusterScoped scope = false
)

func init() {
	scheme := runtime.NewScheme()
	metav1.AddToGroupVersion(scheme, metav1.SchemeGroupVersion)
	utilruntime.Must(example.AddToScheme(scheme))
	utilruntime.Must(examplev1.AddToScheme(scheme))
	codec = apitesting.TestCodec(serializer.NewCodecFactory(scheme), examplev1.SchemeGroupVersion)
}

func newPod() runtime.Object     { return &example.Pod{} }
func newPodList() runtime.Object { return &example.PodList{} }

// faultyCodec cannot decode objects while `fails` is set.
type faultyCodec struct {
	runtime.Codec
	fails atomic.Bool
}

func (c *faultyCodec) Decode(data []byte, kind *schema.GroupVersionKind, into runtime.Object) (runtime.Object, *schema.GroupVersionKind, error) {
	if c.fails.Load() {
		return nil, nil, errors.New("told to fail")
	}
	return c.Codec.Decode(data, kind, into)
}

// transformer converts stored values. A test may change it while the store is in use.
type transformer struct {
	now   atomic.Pointer[value.Transformer]
	first *storagetesting.PrefixTransformer
}

func newTransformer() *transformer {
	x := &transformer{first: storagetesting.NewPrefixTransformer([]byte("stored:"), false)}
	x.set(x.first)
	return x
}

func (x *transformer) set(to value.Transformer) { x.now.Store(&to) }

func (x *transformer) TransformFromStorage(ctx context.Context, data []byte, where value.Context) ([]byte, bool, error) {
	return (*x.now.Load()).TransformFromStorage(ctx, data, where)
}

func (x *transformer) TransformToStorage(ctx context.Context, data []byte, where value.Context) ([]byte, error) {
	return (*x.now.Load()).TransformToStorage(ctx, data, where)
}

// store is the storage layer of an API server, together with its node.
type store struct {
	storage.Interface
	client *kubeclient.Client
	values *transformer
	codec  *faultyCodec
}

// newStore creates a store with keys below prefix. Tests of the storage layer expect an empty prefix, those of the
// watch cache expect /registry.
func newStore(t *testing.T, prefix string, keys scope) *store {
	t.Helper()
	s := &store{client: startNode(t), values: newTransformer(), codec: &faultyCodec{Codec: codec}}
	compactor := etcd3.NewCompactor(s.client.Client, 0, clock.RealClock{}, nil)
	t.Cleanup(compactor.Stop)
	leases := etcd3.NewDefaultLeaseManagerConfig()
	leases.ReuseDurationSeconds = 1 // tests wait for leases to expire
	versioner := storage.APIObjectVersioner{}
	nameOfKey := storagetesting.PodReverseKeyFunc(podPrefix, bool(keys))
	below, err := etcd3.New(s.client, compactor, s.codec, newPod, newPodList, nameOfKey, prefix,
		podPrefix, podResource, s.values, leases, etcd3.NewDefaultDecoder(s.codec, versioner), versioner)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(below.Close)
	s.Interface = below
	return s
}

// UnderlyingStorage is needed by tests that may also run on a watch cache.
func (s *store) UnderlyingStorage() storage.Interface { return s.Interface }

// UpdatePrefixTransformer is needed by tests of values that cannot be read.
func (s *store) UpdatePrefixTransformer(change storagetesting.PrefixTransformerModifier) func() {
	changed := *s.values.first
	s.values.set(change(&changed))
	return func() { s.values.set(s.values.first) }
}

// UpdateTransformer is needed by tests that do not depend on the prefix of stored values.
func (s *store) UpdateTransformer(change storagetesting.TransformerModifier) func() {
	s.values.set(change(s.values.first))
	return func() { s.values.set(s.values.first) }
}

// increaseRevision writes a key that is not an object.
func (s *store) increaseRevision(ctx context.Context, t *testing.T) int64 {
	t.Helper()
	r, err := s.client.KV.Put(ctx, "another key", "")
	if err != nil {
		t.Fatal(err)
	}
	return r.Header.Revision
}

// compact makes a compaction as an API server does, and waits until the storage layer has noticed it.
func (s *store) compact(ctx context.Context, t *testing.T, resourceVersion string) {
	t.Helper()
	revision, err := s.Versioner().ParseResourceVersion(resourceVersion)
	if err != nil {
		t.Fatal(err)
	}
	// The first call may only return how often others have compacted.
	times, _, compacted, err := etcd3.Compact(ctx, s.client.Client, 0, int64(revision))
	if err == nil && compacted != int64(revision) {
		_, _, _, err = etcd3.Compact(ctx, s.client.Client, times, int64(revision))
	}
	if err != nil {
		t.Fatal(err)
	}
	if !utilfeature.DefaultFeatureGate.Enabled(features.ListFromCacheSnapshot) {
		return
	}
	err = wait.PollUntilContextTimeout(ctx, 10*time.Millisecond, wait.ForeverTestTimeout, true,
		func(context.Context) (bool, error) { return s.CompactRevision() == int64(revision), nil })
	if err != nil {
		t.Fatalf("the storage layer knows of revision %d, not %d", s.CompactRevision(), revision)
	}
}

// keys returns the keys of all pods.
func (s *store) keys(ctx context.Context) ([]string, error) {
	r, err := s.client.KV.Get(ctx, podPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return nil, err
	}
	keys := make([]string, 0, len(r.Kvs))
	for _, kv := range r.Kvs {
		keys = append(keys, string(kv.Key))
	}
	return keys, nil
}

// isStored checks that a created object is stored in the node, without fields that only responses have.
func (s *store) isStored(ctx context.Context, t *testing.T, key string) {
	t.Helper()
	r, err := s.client.KV.Get(ctx, key)
	if err != nil || len(r.Kvs) != 1 {
		t.Fatalf("%s: %d keys, %v", key, len(r.Kvs), err)
	}
	data, _, err := s.values.TransformFromStorage(ctx, r.Kvs[0].Value, value.DefaultContext(key))
	if err != nil {
		t.Fatal(err)
	}
	object, err := runtime.Decode(codec, data)
	if err != nil {
		t.Fatal(err)
	}
	if pod := object.(*example.Pod); pod.ResourceVersion != "" || pod.SelfLink != "" {
		t.Errorf("%s is stored with %q and %q", key, pod.ResourceVersion, pod.SelfLink)
	}
}

// anyCalls accepts any number of requests for a list, because it depends on the storage layer, not on the node.
func anyCalls(*testing.T, uint64, uint64) {}

func enable(t *testing.T, feature featuregate.Feature, on bool) {
	t.Helper()
	featuregatetesting.SetFeatureGateDuringTest(t, utilfeature.DefaultFeatureGate, feature, on)
}

// corruptObject returns the error for a value that cannot be read.
func corruptObject(t *testing.T) error {
	t.Helper()
	_, _, err := etcd3.WithCorruptObjErrorHandlingTransformer(newTransformer()).
		TransformFromStorage(t.Context(), []byte("not stored by it"), value.DefaultContext("key"))
	if err == nil {
		t.Fatal("the value can be read")
	}
	return err
}

type storageTest struct {
	name string
	run  func(context.Context, *testing.T, storage.Interface)
}

// ofObjects contains tests of any implementation of the storage interface.
var ofObjects = []storageTest{
	{"CreateWithTTL", storagetesting.RunTestCreateWithTTL},
	{"CreateWithKeyExist", storagetesting.RunTestCreateWithKeyExist},
	{"UnconditionalDelete", storagetesting.RunTestUnconditionalDelete},
	{"ConditionalDelete", storagetesting.RunTestConditionalDelete},
	{"DeleteWithSuggestion", storagetesting.RunTestDeleteWithSuggestion},
	{"DeleteWithSuggestionAndConflict", storagetesting.RunTestDeleteWithSuggestionAndConflict},
	{"DeleteWithSuggestionOfDeletedObject", storagetesting.RunTestDeleteWithSuggestionOfDeletedObject},
	{"DeleteWithConflict", storagetesting.RunTestDeleteWithConflict},
	{"ValidateDeletionWithSuggestion", storagetesting.RunTestValidateDeletionWithSuggestion},
	{"ValidateDeletionWithOnlySuggestionValid", storagetesting.RunTestValidateDeletionWithOnlySuggestionValid},
	{"PreconditionalDeleteWithSuggestion", storagetesting.RunTestPreconditionalDeleteWithSuggestion},
	{"PreconditionalDeleteWithOnlySuggestionPass", storagetesting.RunTestPreconditionalDeleteWithOnlySuggestionPass},
	{"GuaranteedUpdateWithTTL", storagetesting.RunTestGuaranteedUpdateWithTTL},
	{"GuaranteedUpdateWithConflict", storagetesting.RunTestGuaranteedUpdateWithConflict},
	{"GuaranteedUpdateWithSuggestionAndConflict", storagetesting.RunTestGuaranteedUpdateWithSuggestionAndConflict},
	{"GetListRecursivePrefix", storagetesting.RunTestGetListRecursivePrefix},
	{"ListPaging", storagetesting.RunTestListPaging},
	{"NamespaceScopedList", storagetesting.RunTestNamespaceScopedList},
	{"KeySchema", storagetesting.RunTestKeySchema},
	{"Watch", storagetesting.RunTestWatch},
	{"WatchFromNonZero", storagetesting.RunTestWatchFromNonZero},
	{"WatcherTimeout", storagetesting.RunTestWatcherTimeout},
	{"WatchDeleteEventObjectHaveLatestRV", func(ctx context.Context, t *testing.T, s storage.Interface) {
		storagetesting.RunTestWatchDeleteEventObjectHaveLatestRV(ctx, t, s, bool(namespaced), false, nil)
	}},
	{"WatchInitializationSignal", storagetesting.RunTestWatchInitializationSignal},
	{"DeleteTriggerWatch", storagetesting.RunTestDeleteTriggerWatch},
	{"DelayedWatchDelivery", storagetesting.RunTestDelayedWatchDelivery},
	{"NamespaceScopedWatch", storagetesting.RunTestNamespaceScopedWatch},
	{"SendInitialEventsBackwardCompatibility", storagetesting.RunSendInitialEventsBackwardCompatibility},
}

// ofInitialEvents contains tests of watches that begin with all existing objects.
var ofInitialEvents = []storageTest{
	{"WatchSemantics", storagetesting.RunWatchSemantics},
	{"WatchSemanticInitialEventsExtended", storagetesting.RunWatchSemanticInitialEventsExtended},
	{"WatchListMatchSingle", storagetesting.RunWatchListMatchSingle},
}

func TestStore(t *testing.T) {
	for _, test := range ofObjects {
		t.Run(test.name, func(t *testing.T) { test.run(t.Context(), t, newStore(t, "", namespaced)) })
	}
	for _, test := range []struct {
		name string
		run  func(context.Context, *testing.T, *store)
	}{
		{"Create", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestCreate(ctx, t, s, s.isStored)
		}},
		{"Get", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestGet(ctx, t, s, s.increaseRevision)
		}},
		{"UpdateOnce", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestUpdateOnce(ctx, t, s, "", codec)
		}},
		{"DeleteOnce", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestDeleteOnce(ctx, t, s, "", codec)
		}},
		{"OptimisticConcurrency", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestOptimisticConcurrency(ctx, t, s, false, s.client.Kubernetes.(*storagetesting.KubernetesRecorder))
		}},
		{"GuaranteedUpdate", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestGuaranteedUpdate(ctx, t, s, s.isStored)
		}},
		{"GuaranteedUpdateChecksStoredData", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestGuaranteedUpdateChecksStoredData(ctx, t, s)
		}},
		{"TransformationFailure", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestTransformationFailure(ctx, t, s)
		}},
		{"GetListNonRecursive", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestGetListNonRecursive(ctx, t, s.increaseRevision, s)
		}},
		{"ListContinuation", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestListContinuation(ctx, t, s, anyCalls)
		}},
		{"ListPaginationRareObject", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestListPaginationRareObject(ctx, t, s, anyCalls)
		}},
		{"ListContinuationWithFilter", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestListContinuationWithFilter(ctx, t, s, anyCalls)
		}},
		{"ListInconsistentContinuation", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestListInconsistentContinuation(ctx, t, s, s.compact)
		}},
		{"ListResourceVersionMatch", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestListResourceVersionMatch(ctx, t, s)
		}},
		{"CompactRevision", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestCompactRevision(ctx, t, s, s.increaseRevision, s.compact)
		}},
		{"ClusterScopedWatch", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestClusterScopedWatch(ctx, t, s)
		}},
		{"WatchFromZero", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestWatchFromZero(ctx, t, s, s.compact)
		}},
		{"WatchMultiKeyTransaction", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestWatchMultiKeyTransaction(ctx, t, s, s.client.Client)
		}},
		{"WatchResync", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestWatchResync(ctx, t, s, false, false, s.compact, nil, nil)
		}},
		{"WatchError", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestWatchError(ctx, t, s)
		}},
		{"WatchErrorIsBlockingFurtherEvents", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunWatchErrorIsBlockingFurtherEvents(ctx, t, s)
		}},
		{"WatchContextCancel", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestWatchContextCancel(ctx, t, s)
		}},
		{"WatchDispatchBookmarkEvents", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestWatchDispatchBookmarkEvents(ctx, t, s, false)
		}},
		{"ProgressNotify", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunOptionalTestProgressNotify(ctx, t, s, s.increaseRevision)
		}},
		{"Stats", func(ctx context.Context, t *testing.T, s *store) {
			if err := s.EnableResourceSizeEstimation(s.keys); err != nil {
				t.Fatal(err)
			}
			storagetesting.RunTestStats(ctx, t, s, codec, s.values, true)
		}},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(t.Context(), t, newStore(t, "", namespaced)) })
	}
}

// TestStoreWithCorruptObjects tests the deletion of objects that can no longer be read.
func TestStoreWithCorruptObjects(t *testing.T) {
	enable(t, features.AllowUnsafeMalformedObjectDeletion, true)
	for _, test := range []struct {
		name string
		run  func(context.Context, *testing.T, *store)
	}{
		{"DeleteWithConflictAndMissingExpectedError", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestDeleteWithConflictAndMissingExpectedTransformOrDecodeError(ctx, t, s, s.codec.fails.Store)
		}},
		{"DeleteExpectedError", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestDeleteExpectedTransformOrDecodeError(ctx, t, s, s.codec.fails.Store)
		}},
		{"DeleteWithSuggestionAndMissingExpectedError", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestDeleteWithSuggestionAndMissingExpectedTransformOrDecodeError(ctx, t, s)
		}},
		{"GetListWithErrorAggregation", func(ctx context.Context, t *testing.T, s *store) {
			s.Interface = etcd3.NewStoreWithUnsafeCorruptObjectDeletion(s.Interface, podResource)
			storagetesting.RunTestGetListWithErrorAggregation(ctx, t, s, corruptObject(t))
		}},
		{"WatchWithUnsafeDelete", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestWatchWithUnsafeDelete(ctx, t, s, corruptObject(t))
		}},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(t.Context(), t, newStore(t, "", namespaced)) })
	}
}

func TestStoreWithoutErrorAggregation(t *testing.T) {
	enable(t, features.AllowUnsafeMalformedObjectDeletion, false)
	storagetesting.RunTestGetListWithoutErrorAggregation(t.Context(), t, newStore(t, "", namespaced), corruptObject(t))
}

// TestStoreByPagesAndStreams tests reading all objects in pages, and with the call RangeStream. An API server first
// tries RangeStream, and never again if it is missing.
func TestStoreByPagesAndStreams(t *testing.T) {
	for _, byStream := range []bool{false, true} {
		run := func(name string, test func(context.Context, *testing.T, *store)) {
			t.Run(fmt.Sprintf("%s/byStream=%v", name, byStream), func(t *testing.T) {
				enable(t, features.EtcdRangeStream, byStream)
				s := newStore(t, "", namespaced)
				t.Cleanup(func() { // parallel subtests end before this function runs
					streams := s.client.KV.(*storagetesting.KVRecorder).GetStreamReadsAndReset()
					if (streams > 0) != byStream {
						t.Errorf("%d streams", streams)
					}
				})
				test(t.Context(), t, s)
			})
		}
		run("List", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestList(ctx, t, s, s.compact, false, s.client.Kubernetes.(*storagetesting.KubernetesRecorder))
		})
		run("ConsistentList", func(ctx context.Context, t *testing.T, s *store) {
			storagetesting.RunTestConsistentList(ctx, t, s, s.increaseRevision, false, true, false)
		})
		for _, test := range ofInitialEvents {
			run(test.name, func(ctx context.Context, t *testing.T, s *store) { test.run(ctx, t, s) })
		}
	}
}
