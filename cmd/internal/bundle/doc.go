// Package bundle creates and installs bundles. A bundle is one file that holds everything that a
// node, the administrator or a user needs to work with a cluster.
//
// The file is a gzip-compressed tar archive, so standard tools can list it. It contains:
//
//	bundle.json         the format version, the kind of bundle and the name of its node or user
//	arakoon.ini         the configuration file, which for a user has only the options of clients
//	ca.crt              the trusted CA certificates
//	NAME.crt, NAME.key  the certificate and key of the node or user
//	ca.key              the key of the CA, only in the administrator's bundle
//
// A cluster without TLS has no certificates or keys. A bundle is neither encrypted nor signed, so it
// must be copied over a secure channel, such as SSH.
//
// # Reading order
//
//	bundle.go   the contents of a bundle, and their validation
//	archive.go  the file format
//	create.go   creating bundles from a configuration file and its CA
//	install.go  deciding what to install, and refusing what must not be installed
//	files.go    carrying out an installation
package bundle
