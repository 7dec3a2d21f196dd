// This is counter.c in C++23. It uses the same arguments, commands and saved
// states, so the two programs can be members of the same group.
//
//   c++ -std=c++23 counter.cc $(pkg-config --cflags --libs etcdraft-member)
//
// Or, in CMakeLists.txt:
//
//   find_package(etcdraft 0.5 REQUIRED)
//   add_executable(counter counter.cc)
//   target_link_libraries(counter etcdraft::member)

#include <etcdraft/member.h>

#include <cstdlib>
#include <iostream>
#include <memory>

using member_ptr =
    std::unique_ptr<etcdraft_member, decltype(&etcdraft_member_close)>;

struct counter {
    int64_t count = 0;

    // If this throws, the member stops and etcdraft_member_run passes the
    // exception on. We get the same command again after a restart.
    void apply(const etcdraft_member_command &c)
    {
        count += *static_cast<const char *>(c.data);
        etcdraft_member_put(c.answer, &count, sizeof(count));
    }
};

static void done(void *, const etcdraft_member_result *r)
{
    if (r->error == 0) {
        std::cout << *static_cast<const int64_t *>(r->data) << std::endl;
    } else {
        std::cout << r->why << std::endl;
    }
}

int main(int argc, char **argv)
{
    if (argc != 4) {
        std::cerr << "usage: " << argv[0] << " ID DIR MEMBERS\n";
        return 2;
    }
    counter state; // must outlive the member
    etcdraft_member_options o = {};

    o.id = std::strtoull(argv[1], nullptr, 10);
    o.dir = argv[2];
    o.members = argv[3];
    o.ctx = &state;
    o.apply = [](void *ctx, const etcdraft_member_command *c) {
        static_cast<counter *>(ctx)->apply(*c);
    };
    o.save = [](void *ctx, etcdraft_member_stream *to) {
        return etcdraft_member_put(to, &static_cast<counter *>(ctx)->count,
                                   sizeof(int64_t));
    };
    o.load = [](void *ctx, etcdraft_member_stream *from) {
        return etcdraft_member_get(from, &static_cast<counter *>(ctx)->count,
                                   sizeof(int64_t));
    };
    member_ptr m(etcdraft_member_open(&o), etcdraft_member_close);

    while (etcdraft_member_run(m.get(), 1000) == 0) {
        etcdraft_member_write(m.get(), "\1", 1, done, nullptr);
    }
    std::cerr << etcdraft_member_why(m.get()) << "\n";
    return 1;
}
