apiVersion: v2
name: raftexample
description: A replicated key-value store whose members heal themselves
version: 0.10.0
appVersion: 0.10.0
