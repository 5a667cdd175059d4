// Package remote sends maintenance requests, such as backup and collapse, to the client port of one node.
// Unlike package client, it neither looks for the master nor limits the duration of these requests. The
// node may also be one of the OCaml Arakoon.
//
// # Reading order
//
//	remote.go         the connection
//	remote_backup.go  the download of a backup
package remote
