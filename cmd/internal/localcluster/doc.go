// Package localcluster runs an Arakoon cluster as child processes of the arakoon binary, on
// automatically chosen loopback ports. It is used by "arakoon dev" and by tests that kill nodes.
//
//	c, err := localcluster.Open(localcluster.Options{Dir: dir, Nodes: 3, Binary: exe})
//	defer c.Close()              // stops all running processes
//	err = c.Start("arakoon_0")
//	err = c.Kill("arakoon_0")    // SIGKILL
//	page, err := c.Status(ctx, "arakoon_0")
//
// All files are stored under Options.Dir, which contains cluster.ini and one directory per node.
// Opening an existing directory reuses its data and its ports.
//
// On Linux, the kernel kills the child processes when the parent exits for any reason
// (proc_linux.go). Nodes are never restarted automatically.
//
// # Reading order
//
//	cluster.go                    Options, Open, Close
//	layout.go, edit.go            generating cluster.ini, and adding nodes
//	process.go                    starting, signalling and stopping a node
//	proc_linux.go, proc_other.go  killing the children when the parent exits
//	status.go                     querying the nodes, and waiting for a state
//	etcd.go                       enabling the etcd API
package localcluster
