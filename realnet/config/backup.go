package config

import (
	"path/filepath"

	"github.com/openvstorage/arakoon-go/realnet/internal/destination"
)

// backupDestination reads backup_destination, which clients also need. The messages do not quote
// the value, because an invalid URL may contain credentials.
func (l *loader) backupDestination(cfg *Config, global *Section) destination.Destination {
	e, ok := global.Lookup("backup_destination")
	if !ok {
		return destination.Destination{}
	}
	text, rest := parseString(e.Value)
	d, err := destination.Parse(text)
	switch {
	case err != nil:
		l.fail(e.Line, ExitConfig, "backup_destination: "+err.Error(), "correct the value, or remove the line to disable continuous backup")
	case len(parseList(rest)) > 0:
		l.fail(e.Line, ExitConfig, "backup_destination: the value contains a space", "specify one destination without spaces, and put comments on lines of their own")
	case d.Directory != "" && !filepath.IsAbs(d.Directory):
		l.fail(e.Line, ExitConfig, "backup_destination: the directory is not an absolute path", "write a path that starts with /, or an s3:// URL, without quotes")
	}
	cfg.BackupDestination = text
	return d
}

// backup reads the options of continuous backup. The directories of the nodes must have been read.
func (l *loader) backup(cfg *Config, global *Section) {
	d := l.backupDestination(cfg, global)
	for _, key := range []string{"backup_interval", "backup_retention"} {
		if e, set := global.Lookup(key); set && cfg.BackupDestination == "" {
			l.warn(e.Line, "%s has no effect, because backup_destination is not set: no backups are taken", key)
		}
	}
	if d.Directory == "" {
		return
	}
	for _, n := range cfg.Nodes {
		for _, dir := range []string{n.Home, n.TLogDir, n.TLXDir, n.HeadDir} {
			// A relative directory is checked by its own node, which knows the working directory.
			if err := destination.CheckSeparate(d.Directory, dir); err != nil {
				l.fail(l.line(global, "backup_destination"), ExitConfig, "backup_destination: "+err.Error(), "choose a directory on shared storage")
			}
		}
	}
}
