# Three nodes on this machine. Run them with "make && goreman start"
# (go install github.com/mattn/goreman@latest), or with scripts/cluster.
# They need no credentials, even if you have exported the secret of a real cluster.
raftexample1: exec env -u RAFTEXAMPLE_SECRET ./raftexample --id 1 --cluster http://127.0.0.1:12379,http://127.0.0.1:22379,http://127.0.0.1:32379 --port 12380
raftexample2: exec env -u RAFTEXAMPLE_SECRET ./raftexample --id 2 --cluster http://127.0.0.1:12379,http://127.0.0.1:22379,http://127.0.0.1:32379 --port 22380
raftexample3: exec env -u RAFTEXAMPLE_SECRET ./raftexample --id 3 --cluster http://127.0.0.1:12379,http://127.0.0.1:22379,http://127.0.0.1:32379 --port 32380
