package config

import (
	"errors"
	"slices"
	"strings"
)

// VariablePrefix begins the environment variables that set the options of a node with etcd's flags. The rest of a
// name is the key of the option in upper case.
const VariablePrefix = "ARAKOON_OPTION_"

// etcdFlagOf maps an option to the flag of etcd that sets it.
var etcdFlagOf = map[string]string{
	"cluster": "initial-cluster", "cluster_id": "initial-cluster-token", "explicit_bootstrap": "initial-cluster-state",
	"lease_period": "election-timeout", "lease_period_ms": "election-timeout", "etcd_auth_token_ttl": "auth-token-ttl",
	"etcd_max_txn_ops": "max-txn-ops", "etcd_max_request_bytes": "max-request-bytes",
	"history_age": "auto-compaction-retention", "history_bytes": "quota-backend-bytes", "max_data_bytes": "quota-backend-bytes",
	"slow_request": "warning-unary-request-duration", "costly_request": "warning-apply-duration",
	"etcd_progress_ms": "watch-progress-notify-interval",

	"ip": "initial-advertise-peer-urls", "messaging_port": "initial-advertise-peer-urls", "messaging_listen": "listen-peer-urls",
	"etcd_port": "advertise-client-urls", "client_port": "advertise-client-urls", "admin_port": "advertise-client-urls",
	"etcd_urls": "advertise-client-urls", "admin_ip": "advertise-client-urls",
	"etcd_listen": "listen-client-urls", "client_listen": "listen-client-urls", "admin_listen": "listen-client-urls",

	"home": "data-dir", "head_dir": "data-dir", "tlog_dir": "wal-dir", "tlx_dir": "wal-dir", "tlf_dir": "wal-dir",
	"log_level": "log-level", "log_config": "log-level", "log_sinks": "log-outputs", "log_dir": "log-outputs",

	"tls_ca_cert": "trusted-ca-file", "tls_cert": "cert-file", "tls_key": "key-file",
	"tls_version": "tls-min-version", "tls_cipher_list": "cipher-suites",
	"tls_service_validate_peer": "trusted-ca-file", "tls_admin_validate_peer": "trusted-ca-file",
	"tls_service": "listen-client-urls", "tls_admin": "listen-client-urls", "tls_optional": "listen-client-urls",
	"clear_text": "listen-client-urls",
}

// variableExceptions lists the exceptions to the rule that an option has a variable if its row has a field. The value
// is true for an option that has no field, but that [loader.variables] reads anyway.
var variableExceptions = map[string]bool{
	"backup_destination": true, "lease_period": true, "lease_period_ms": true, "__tainted_max_value_size": true,
	"master": true, "preferred_master": true, "preferred_masters": true, "crash_log_sinks": true,
	"log_compression": true, "tlog_compression": true, "disable_tlog_compression": true,
	"explicit_bootstrap": false, "enable_etcd": false, "readonly": false,
}

// Variable returns the name of the environment variable for the option, or "" if there is none.
func (o *Option) Variable() string {
	if has, isException := variableExceptions[o.Key]; has || !isException && o.field != nil {
		return VariablePrefix + strings.ToUpper(o.Key)
	}
	return ""
}

// ApplyVariables sets the options that the variables with VariablePrefix in environ specify. c must have been built
// from etcd's flags, with the local node first. The function given reports whether a flag of etcd has been set. As in
// etcd, an empty variable counts as unset.
//
// Any error is an *Error. In it and in the warnings, File is the name of the variable.
func (c *Config) ApplyVariables(environ []string, given func(flag string) bool) ([]Warning, error) {
	// The variables form one section, which serves both as [global] and as that of the local node. The number of a line
	// is an index into names.
	s := &Section{Entries: []Entry{{Key: "cluster", Value: strings.Join(c.Names(), ",")}}}
	names := []string{VariablePrefix + "*"}
	l := loader{file: &File{}}
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		if key, found := strings.CutPrefix(name, VariablePrefix); found && value != "" {
			e := Entry{Key: strings.ToLower(key), Value: strings.TrimSpace(value), Line: len(names)}
			l.checkVariable(e, given)
			s.Entries = append(s.Entries, e)
			names = append(names, name)
		} else if value != "" && hasMisspelledPrefix(name) {
			text := "the variable has no effect, because the name of an option's variable begins with " + VariablePrefix
			l.warnings = append(l.warnings, Warning{Line: len(names), Text: text})
			names = append(names, name)
		}
	}
	if l.err == nil {
		l.variables(c, s)
	}
	for i, w := range l.warnings {
		l.warnings[i] = Warning{File: names[w.Line], Text: w.Text}
	}
	if e, ok := errors.AsType[*Error](l.err); ok {
		return nil, &Error{File: names[e.Line], Cause: e.Cause, Next: e.Next, Code: e.Code}
	}
	return l.warnings, nil
}

// hasMisspelledPrefix reports whether a variable that lacks VariablePrefix was probably meant to set an option. Such a
// variable is not refused, because the command-line tool and the services of Kubernetes use variables with similar
// names.
func hasMisspelledPrefix(name string) bool {
	rest, found := strings.CutPrefix(name, "ARAKOON_")
	o := honouredOption(strings.ToLower(rest))
	return found && (strings.HasPrefix(rest, "OPT") || o != nil && o.Variable() != "")
}

// checkVariable rejects a variable that would have no effect, or that would override a flag. A file gets only a
// warning for an unknown option, because it may be shared with the OCaml Arakoon.
func (l *loader) checkVariable(e Entry, given func(flag string) bool) {
	o := honouredOption(e.Key)
	flag := etcdFlagOf[e.Key]
	switch {
	case o == nil:
		next := "see docs/reference/configuration.md"
		if near := nearest(e.Key, slices.Concat(keysOf(SectionGlobal), keysOf(SectionNode))); near != "" {
			next = "did you mean " + VariablePrefix + strings.ToUpper(near) + "?"
		}
		l.fail(e.Line, ExitConfig, "there is no option "+e.Key, next)
	case o.Effect == Inert:
		l.fail(e.Line, ExitConfig, "the option has no effect", "unset it. "+strings.ReplaceAll(o.Description, "`", ""))
	case o.Variable() == "" && flag != "":
		l.fail(e.Line, ExitConfig, "etcd's flags determine this option", "unset the variable, and use --"+flag)
	case o.Variable() == "":
		l.fail(e.Line, ExitConfig, "the option does not apply to a node with etcd's flags", "unset the variable")
	case flag != "" && given(flag):
		l.fail(e.Line, ExitConfig, "the variable conflicts with --"+flag+", which sets the same option", "remove one of them")
	case o.Type == TypeDuration && e.Value != "0" && strings.Trim(e.Value, "0123456789") == "":
		// In a configuration file, a number without a unit means seconds, but in etcd's retention flag it means
		// hours. A retention of 7 seconds would empty the archive.
		l.fail(e.Line, ExitConfig, "the duration "+e.Value+" has no unit", "write a duration such as 30s, 5m or 168h")
	}
}

// The method variables is like serverConfig, but reads only the options that have an environment variable.
func (l *loader) variables(cfg *Config, s *Section) {
	n := &cfg.Nodes[0]
	l.clientFields(cfg, s)
	l.readFields(SectionGlobal, s, &cfg.Settings, &n.NodeSettings, false)
	l.readFields(SectionNode, s, &cfg.Settings, &n.NodeSettings, false)
	cfg.MaxValueBytes = l.maxValueBytes(s)
	l.compression(n, s, s)
	l.crashLogs(n, s)
	l.timing(cfg, s)
	l.backup(cfg, s)
	l.checkGlobal(s)
	l.checkNodeChoices(s)
	l.initialAdmin(cfg, s)
	l.roles(cfg, s)
}
