// Package pictures tries the status page in headless Chromium, and takes its pictures for the documents.
//
// Three real nodes run under a light load. One state after the other is provoked, until the first line of
// the master's page says what it should. That very page is then shown to Chromium, with its headers: light
// and dark, narrow and wide. It fails if the page is wider than the window, or if the browser complains, as
// it does of whatever the Content-Security-Policy forbids. The last line is
//
//	pictures written=5 checked=24 seconds=80
//
// It needs Linux, chromium on PATH, and unshare: each node has a small disk in memory, in a mount namespace
// of its own, which ends with its process.
//
// # Reading order
//
//	main, scenes   the flags; the states, and what the page must say in each
//	nodes, load    the cluster with its disks; the clients
//	page           fetching a page, and showing it in each window
//	browser, png   Chromium's DevTools protocol; small files
package pictures
