// Package bucket stores the objects of a backup archive in a directory or in S3-compatible
// storage. It implements archive.Bucket and does not interpret the objects.
//
// No call waits indefinitely. Each operation on the storage runs in its own goroutine, and the
// caller stops waiting when the operation stalls or the bucket is interrupted. Objects are
// transferred in parts of a few MiB, and no file or connection stays in use between two parts. An
// abandoned operation may still take effect, so any error of Commit other than archive.ErrExists
// leaves the outcome unknown.
//
// Names with an element that starts with a dot are reserved for this package, and are not listed.
//
// # Reading order
//
//	bucket.go     Open, and the readers and writers
//	call.go       interruption and stall detection
//	directory.go  the driver for a local or NFS directory
//	s3.go         the driver for S3
//	s3client.go   the endpoint, credentials and HTTP transport
package bucket
