package advice

import (
	"regexp"
	"strings"
)

const (
	etcdGuide       = "docs/guides/etcd-binary.md"
	seeManagement   = `see "Manage the cluster" in ` + etcdGuide
	replaceFiles    = "replace the certificate and key files, which a node reloads without a restart"
	askIssuer       = "obtain a certificate from the CA of the cluster"
	useHTTPS        = "restart the members with https URLs and certificates (see " + etcdGuide + ")"
	startExisting   = "start it with --initial-cluster-state existing"
	addWithEtcdctl  = "run etcdctl member add $1 --peer-urls URL, and start $1 with an empty --data-dir"
	lengthenCluster = "restart it with the current members in --initial-cluster"
	setDestination  = "set ARAKOON_OPTION_BACKUP_DESTINATION on every member, and restart the members one by one"
)

// etcdFlagsSteps pairs each step that assumes a configuration file, a bundle or the CA of "arakoon tls" with its
// equivalent for a node that was started with etcd's flags. In a step, * matches one word, to which the equivalent
// refers as $1. A test verifies that the source code still contains every step.
var etcdFlagsSteps = [][2]string{
	// Members
	{"arakoon install *.bundle --update --start", "start $1 with its usual flags and an empty --data-dir"},
	{"install its current bundle or configuration file, and restart it", lengthenCluster},
	{"start it with a configuration file that lists a node of that cluster", lengthenCluster},
	{"empty directories and the current configuration file", "empty directories and --initial-cluster-state existing"},
	{"Next: start them with empty directories",
		"Next: start them. After a conversion they need their etcd directories, and otherwise empty ones"},
	{"with empty directories, or with the files of an interrupted copy",
		"with unchanged directories after a conversion or an interrupted copy, and otherwise with empty ones"},
	{"create it with arakoon cluster bootstrap", "restart all members with --initial-cluster-state new"},
	{"set cluster_incarnation = * in its [global] section", startExisting},
	{", or set learner = true in its section", ""},
	{"with the same configuration file", "with the same --election-timeout"},
	{"no address in the configuration file matches the log, so this node uses only the addresses in the file",
		"no address in the flags matches the log, so this node uses only the addresses in --initial-cluster"},
	{"check cluster_id in both configurations", "check --initial-cluster-token on both members"},
	{"check ip and messaging_port in its configuration", "check the peer URLs in its --initial-cluster"},
	{"arakoon cluster recover * --config FILE", "arakoon cluster recover $1 --data-dir DIR"},
	{"or run arakoon member add *", "or " + addWithEtcdctl},
	{"new to the cluster: arakoon member add *", "new to the cluster: " + addWithEtcdctl},
	{"Next: arakoon member add *", "Next: " + addWithEtcdctl},
	{"use arakoon member add to admit it", "use etcdctl member add to admit it"},

	// Certificates
	{"run arakoon tls init to enable TLS", "pass --tls-ca-cert if the members use https, or else " + useHTTPS},
	{"arakoon tls init, then restart the nodes", useHTTPS},
	{"arakoon tls init", useHTTPS},
	{"tls_service = true", "use https for the client URLs"},
	{"arakoon tls renew and install the new bundles", replaceFiles},
	{"run arakoon tls renew with the current configuration file, or ask your own CA for a new certificate", askIssuer},
	{"arakoon tls renew", replaceFiles},
	{"use the same tls_ca_cert on both sides, with certificates signed by that CA. " +
		"If the CA was replaced: arakoon install NAME.bundle --update",
		"compare the issuer with --trusted-ca-file, --peer-trusted-ca-file or the client's CA file"},
	{"check the node's address and its tls_cert, or create a certificate with arakoon tls issue NODE",
		"use a certificate that lists the host of the URL"},
	{"create one with arakoon tls issue NAME, and set tls_cert and tls_key",
		askIssuer + ", and pass it with --tls-cert and --tls-key"},
	{"create one with arakoon tls issue NAME", askIssuer},
	{"arakoon tls issue *", askIssuer},
	{"check its CA, name and dates with arakoon tls show, and ask an admin whether it was revoked",
		"read the reason in the log of the remote side, and check the CA, addresses and dates of the certificate"},
	{"use the same tls options on both sides, or set tls_optional = true while they differ",
		"use the same scheme, http or https, on both sides"},
	{"use the same tls options on both sides, and restart a node after changing them",
		"use the same scheme, http or https, on both sides"},
	{"check tls_version and tls_cipher_list", "check --tls-min-version and --cipher-suites"},
	{"copy the file from the machine on which arakoon tls created it", "correct the path in the flag"},
	{"connect with a client certificate and run arakoon user add NAME, with the name in that certificate",
		"run arakoon user add NAME, with a client certificate of that name over https, or else with --token-file"},

	// Options
	{"raise max_data_bytes", "raise --quota-backend-bytes"},
	{"set backup_destination in the configuration file of every node, and restart the nodes one by one",
		setDestination},
	{"set backup_destination in the configuration file", setDestination},

	// Commands that need a configuration file
	{"pass the nodes' configuration file with --config",
		"members with --initial-cluster-state new need no command, because they bootstrap once all of them run"},
	{"pass --config FILE instead of --endpoints", "add the member with etcdctl member add: " + seeManagement},
	{"pass --config FILE", "the members have no configuration file: " + seeManagement},
	{"run arakoon config check FILE", "there is no file to check, because a member checks its flags when it starts"},
}

// etcdFlagsPatterns holds the expressions for the steps in etcdFlagsSteps, in the same order.
var etcdFlagsPatterns = func() (patterns []*regexp.Regexp) {
	for _, step := range etcdFlagsSteps {
		patterns = append(patterns, regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(step[0]), `\*`, `([\w:.-]+)`)))
	}
	return patterns
}()

// ForEtcdFlags adapts a text to a node that was started with etcd's flags. It replaces the steps that apply only
// to nodes with a configuration file. Applying it twice gives the same result as applying it once.
func ForEtcdFlags(text string) string {
	for i, pattern := range etcdFlagsPatterns {
		text = pattern.ReplaceAllString(text, etcdFlagsSteps[i][1])
	}
	return text
}

// EtcdFlagsHint is like ForEtcdFlags for a caller that does not know how the nodes were started. It returns a
// sentence to show in addition to the text, or "" if the text fits all nodes.
func EtcdFlagsHint(text string) string {
	for _, pattern := range etcdFlagsPatterns {
		if step := ForEtcdFlags(pattern.FindString(text)); step != "" {
			return "if the cluster was started with etcd's flags, " + step
		}
	}
	return ""
}
