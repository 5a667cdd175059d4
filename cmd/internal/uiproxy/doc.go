// Package uiproxy implements the local HTTP proxy of "arakoon status --web", which shows the pages of the
// nodes' admin ports in a browser that has no certificate for the cluster.
//
//	browser --> 127.0.0.1:PORT/SESSION/NODE/PAGE --> Proxy --> admin port of NODE, /PAGE
//
// The proxy acts with its user's credentials, so it must serve only that user's browser. Other users
// of the machine can connect to its port, and any web page can make the browser send requests to it.
//
//   - A browser signs in with a link that contains a one-time token. The link never appears in a
//     command line, where other users could read it.
//   - A session consists of a secret path and a secret cookie, and requests need both. Browsers send
//     a cookie to every port of a host, including another user's server. The cookie is therefore
//     limited to the secret path, which that server does not know. The path alone is not enough
//     either, because it is visible in the address bar.
//   - The Host header must be the proxy's address, which prevents DNS rebinding. Origin and
//     Sec-Fetch-Site must not name another origin, which includes another port of this machine.
//   - Only GET requests for a fixed list of pages are forwarded, without the browser's headers.
//
// # Reading order
//
//	access.go   the rules above
//	forward.go  requests to the nodes
//	browser.go  starting a browser
package uiproxy
