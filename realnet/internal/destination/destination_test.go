package destination

import (
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParseAcceptsDirectoriesAndS3URLs(t *testing.T) {
	for text, want := range map[string]Destination{
		"/mnt/backup/":      {Directory: "/mnt/backup"},
		"backup@2":          {Directory: "backup@2"},
		"s3://backups":      {Bucket: "backups"},
		"s3://backups/a/b/": {Bucket: "backups", Prefix: "a/b/"},
		"s3://backups/a?endpoint=http://[::1]:9000/&region=eu-west-1": {Bucket: "backups", Prefix: "a/", Region: "eu-west-1",
			Endpoint: &url.URL{Scheme: "http", Host: "[::1]:9000"}},
	} {
		got, err := Parse(text)
		require.NoError(t, err, text)
		require.Equal(t, want, got, text)
	}
}

func TestParseRefusesMalformedURLsWithoutQuotingThem(t *testing.T) {
	for _, text := range []string{
		"", "s3:/backups", "s3://", "s3://host:9000/backups", "s3://backups/a/../b", "s3://backups/%zzhunter2",
		"https://key:hunter2@host/backups",
		"s3://key:hunter2@backups/a",
		"s3://key:a/hunter2@backups/a",
		"s3://backups/a#hunter2",
		"s3://backups?secret_key=hunter2",
		"s3://backups?hunter2",
		"s3://backups?region=a&region=b",
		"s3://backups?region=",
		"s3://backups?endpoint=host:9000",
		"s3://backups?endpoint=http://host/hunter2",
		"s3://backups?endpoint=http://host?token=hunter2",
		"s3://backups?endpoint=http://key:hunter2%40host",
	} {
		_, err := Parse(text)
		require.Error(t, err, text)
		require.NotContains(t, err.Error(), "hunter2", text)
	}
}
