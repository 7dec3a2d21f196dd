apiVersion: v2
name: raftexample
description: A replicated key-value store whose members heal themselves
version: 1.0.0
