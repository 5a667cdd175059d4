// Package etcdsnapshot reads and writes the file that "etcdctl snapshot save" produces. It also reads
// the database and the write-ahead log in the data directory of a stopped etcd, from version 3.4 to 3.7.
//
// The file is a bbolt database followed by the SHA-256 of that database. The bucket "key" holds
// every version of every key since the last compaction, in the order of the revisions. The bucket
// "lease" holds the leases, and "meta" the revision of the last compaction. The other buckets
// describe the etcd cluster and its users.
//
// # Reading order
//
//	format.go       the names of the buckets and the encoding of their entries
//	reader.go       Read and ReadDatabase, which check a file, and Snapshot.Save, which exports its keys and leases
//	live.go         finding the latest version of each key in bounded memory
//	entry.go        decoding and validating keys and leases
//	importusers.go  converting etcd's users and roles to a policy
//	pages.go        reading a bbolt database that cannot be trusted
//	wal.go          ReadWAL, which finds the end of etcd's log
//	writer.go       Writer, which converts a key space to a snapshot
//	exportusers.go  converting a policy to etcd's users and roles
//	sorter.go       ordering the keys by revision in bounded memory
//	builder.go      writing a bbolt database as a stream
package etcdsnapshot
