// This is one_node.c in C++23.
//
//   c++ -std=c++23 one_node.cc $(pkg-config --cflags --libs etcdraft)

#include <etcdraft/etcdraft.h>

#include <iostream>
#include <memory>
#include <string_view>

using node_ptr = std::unique_ptr<etcdraft, decltype(&etcdraft_free)>;

// Apply a committed entry and return its data. The result is empty for a
// membership change.
static std::string_view apply(etcdraft *node, const etcdraft_entry *e)
{
    struct etcdraft_conf_state members;
    int changed = etcdraft_apply_conf_entry(node, e, &members);

    etcdraft_conf_state_release(&members);
    if (changed != 0) {
        return {};
    }
    return {reinterpret_cast<const char *>(e->data), e->len};
}

// Do the work of one Ready. Returns true once our entry has been applied.
static bool work(etcdraft *node, etcdraft_memory_storage *log)
{
    struct etcdraft_ready rd; // needs `struct`: a function has the same name
    bool done = false;

    etcdraft_ready(node, &rd);
    etcdraft_memory_storage_save(log, &rd);
    for (size_t i = 0; i < rd.n_committed_entries; i++) {
        std::string_view data = apply(node, rd.committed_entries[i]);

        if (!data.empty()) {
            std::cout << "applied " << data << "\n";
            done = true;
        }
    }
    etcdraft_advance(node);
    return done;
}

int main()
{
    static const uint8_t hello[] = {'h', 'e', 'l', 'l', 'o'};
    etcdraft_memory_storage log;
    etcdraft_config config = {};
    etcdraft_peer self = {};
    bool proposed = false;
    bool done = false;

    etcdraft_memory_storage_init(&log, nullptr);
    self.id = 1;
    config.id = 1;
    config.election_ticks = 10;
    config.heartbeat_ticks = 1;
    config.storage = &log.base;
    config.max_inflight_msgs = 256;
    config.seed = 1;
    {
        node_ptr node(etcdraft_new(&config), etcdraft_free);

        if (etcdraft_bootstrap(node.get(), &self, 1) < 0) {
            return 1;
        }
        while (!done) {
            etcdraft_tick(node.get());
            while (etcdraft_has_ready(node.get())) {
                done |= work(node.get(), &log);
            }
            if (!proposed) {
                proposed = etcdraft_propose(
                               node.get(),
                               etcdraft_entry_new(0, {hello, 5})) == 0;
            }
        }
    }
    etcdraft_memory_storage_release(&log);
}
