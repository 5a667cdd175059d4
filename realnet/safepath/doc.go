// Package safepath opens, creates and replaces files so that no other user can redirect the operation.
//
// Root often works in directories of the user who runs a node, and any user may work in /tmp. Another user
// who can write to a directory can replace its entries with symbolic links at any moment. A path is therefore
// divided into two parts:
//
//   - The trusted part leads through entries that only root and the caller can replace. Its symbolic links are
//     followed. Each entry is checked before it is entered, so no other user can invalidate a check.
//   - The rest is opened one element at a time, relative to the open parent directory, and the kernel refuses
//     symbolic links. Modes and owners are changed only through open files.
//
// The rest may lead through another user's directory, but not if that user has placed it in a world-writable
// directory, where anyone could have taken the name first.
//
// Code that has to use a path by name, such as the storage of a node, first calls [Check] or [CheckForRoot].
//
// The package trusts the members of the caller's primary group, and relies on the kernel to forbid hard links
// to the files of other users (fs.protected_hardlinks on Linux).
//
// # Reading order
//
//	trust.go                          finding the trusted part of a path
//	open.go                           opening, creating and removing
//	replace.go                        replacing a file atomically
//	search_linux.go, search_other.go  opening a directory in order to search it
package safepath
