// Rolling uses a Kubernetes API server while the members of its store are restarted, and reports each error that a client
// sees.
//
//	rolling URL CA TOKEN
//
// The clients create, change, watch and delete objects until the standard input ends. The last line is the number of changes.
// The exit status is 1 if an error occurred, or if an object or an event is missing.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes"
	typedv1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	toolswatch "k8s.io/client-go/tools/watch"
)

const (
	writers = 20
	changes = 3 // of an object, after its creation
	pause   = 20 * time.Millisecond
	late    = time.Minute // for an event after the last write
)

var (
	isOver atomic.Bool
	errors atomic.Int64
	done   atomic.Int64 // number of successful changes
)

func report(format string, args ...any) {
	if errors.Add(1) <= 20 {
		fmt.Println(time.Now().UTC().Format("15:04:05.000"), fmt.Sprintf(format, args...))
	}
}

// writer creates, changes and deletes objects. Each event of an object must arrive once, and in order.
type writer struct {
	maps   typedv1.ConfigMapInterface
	name   string
	events watch.Interface // continues if the API server closes it, which it may do at any time
}

// expect waits for the next event, which must be of this type and version.
func (w *writer) expect(kind watch.EventType, object *corev1.ConfigMap) bool {
	select {
	case e := <-w.events.ResultChan():
		seen, _ := e.Object.(*corev1.ConfigMap)
		if e.Type == kind && seen.Name == object.Name && (kind == watch.Deleted || seen.ResourceVersion == object.ResourceVersion) {
			return true
		}
		report("watch %s: %v of %v instead of %v of %s", w.name, e.Type, e.Object, kind, object.Name)
	case <-time.After(late):
		report("watch %s: no event %v of %s", w.name, kind, object.Name)
	}
	return false
}

// live creates an object, changes it, and deletes it unless it is to stay.
func (w *writer) live(ctx context.Context, name string, stays bool) bool {
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"writer": w.name}}}
	object, err := w.maps.Create(ctx, object, metav1.CreateOptions{})
	kind := watch.Added
	for i := 0; ; i++ {
		if err != nil {
			report("%v %s: %v", kind, name, err)
			return false
		}
		done.Add(1)
		if !w.expect(kind, object) {
			return false
		}
		if i == changes {
			break
		}
		time.Sleep(pause)
		object.Data = map[string]string{"change": strconv.Itoa(i)}
		object, err = w.maps.Update(ctx, object, metav1.UpdateOptions{})
		kind = watch.Modified
	}
	if stays {
		return true
	}
	if err := w.maps.Delete(ctx, name, metav1.DeleteOptions{}); err != nil {
		report("delete %s: %v", name, err)
		return false
	}
	done.Add(1)
	return w.expect(watch.Deleted, object)
}

// run writes until the end, and then checks that exactly the objects that were to stay are there.
func (w *writer) run(ctx context.Context) {
	defer w.events.Stop()
	n, stay := 0, 0
	for ; !isOver.Load(); n++ {
		stays := n%4 == 0
		if !w.live(ctx, fmt.Sprintf("%s-%d", w.name, n), stays) {
			return
		}
		if stays {
			stay++
		}
	}
	all, err := w.maps.List(ctx, metav1.ListOptions{LabelSelector: "writer=" + w.name})
	if err != nil {
		report("list %s: %v", w.name, err)
		return
	}
	for _, object := range all.Items {
		if object.Data["change"] != strconv.Itoa(changes-1) {
			report("list %s: %s has %v", w.name, object.Name, object.Data)
		}
	}
	if len(all.Items) != stay {
		report("list %s: %d objects instead of %d", w.name, len(all.Items), stay)
	}
}

func start(ctx context.Context, url, ca, token string, all *sync.WaitGroup) error {
	client, err := kubernetes.NewForConfig(&rest.Config{Host: url, BearerToken: token, QPS: -1,
		TLSClientConfig: rest.TLSClientConfig{CAFile: ca}})
	if err != nil {
		return err
	}
	maps := client.CoreV1().ConfigMaps("default")
	now, err := maps.List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for i := range writers {
		w := &writer{maps: maps, name: fmt.Sprintf("w%d", i)}
		watcher := &cache.ListWatch{WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
			o.LabelSelector = "writer=" + w.name
			return maps.Watch(ctx, o)
		}}
		if w.events, err = toolswatch.NewRetryWatcherWithContext(ctx, now.ResourceVersion, watcher); err != nil {
			return err
		}
		all.Go(func() { w.run(ctx) })
	}
	return nil
}

func main() {
	if len(os.Args) != 4 {
		fmt.Println("usage: rolling URL CA TOKEN")
		os.Exit(2)
	}
	var all sync.WaitGroup
	if err := start(context.Background(), os.Args[1], os.Args[2], os.Args[3], &all); err != nil {
		fmt.Println("the clients cannot start:", err)
		os.Exit(2)
	}
	fmt.Println("started")
	_, _ = io.Copy(io.Discard, os.Stdin)
	isOver.Store(true)
	all.Wait()
	fmt.Printf("%d changes, %d errors\n", done.Load(), errors.Load())
	if errors.Load() > 0 {
		os.Exit(1)
	}
}
