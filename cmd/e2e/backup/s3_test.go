//go:build e2e

package backup

import (
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/realnet/bucket/buckettest"
)

func TestS3Conforms(t *testing.T) {
	server := harness.StartS3(t)
	newBucket := func(t *testing.T) archive.Bucket {
		return harness.OpenBucket(t, server.Destination(t.Name()))
	}
	buckettest.Run(t, newBucket)
	buckettest.RunConcurrent(t, newBucket)

	t.Run("MissingBucketIsNotEmpty", func(t *testing.T) {
		b := harness.OpenBucket(t, strings.Replace(server.Destination("a"), harness.S3Bucket, "misspelled", 1)+"&region=us-east-1")
		_, openErr := b.Open("marker")
		_, listErr := b.List("")
		for _, err := range []error{openErr, listErr} {
			require.ErrorContains(t, err, "the bucket misspelled does not exist")
		}
	})

	t.Run("WrongSecretIsRefused", func(t *testing.T) {
		t.Setenv("AWS_SECRET_ACCESS_KEY", "hunter2")
		_, err := newBucket(t).Open("marker")
		require.ErrorContains(t, err, "check the credentials")
		require.NotContains(t, err.Error(), "hunter2")
	})

	t.Run("AbandonedUploadsAreAborted", func(t *testing.T) {
		client, err := minio.NewCore(server.Address, &minio.Options{Creds: credentials.NewEnvAWS()})
		require.NoError(t, err)
		data := buckettest.Data(1, buckettest.Large)
		buckettest.Begin(t, newBucket(t), "full/1/1", data)
		buckettest.Begin(t, newBucket(t), "foreign/1", data)
		buckettest.Begin(t, newBucket(t), "log/1/1", data).Abort()
		// SeaweedFS does not report the age of an upload, so the first upload counts as abandoned.
		require.NoError(t, archive.Put(newBucket(t), "full/1/2", data))
		result, err := client.ListMultipartUploads(t.Context(), harness.S3Bucket, t.Name(), "", "", "", 100)
		require.NoError(t, err)
		require.Len(t, result.Uploads, 1)
		require.Equal(t, t.Name()+"/foreign/1", result.Uploads[0].Key)
	})

	t.Run("PausedServerIsReported", func(t *testing.T) {
		b := newBucket(t)
		require.NoError(t, archive.Put(b, "before", nil))
		require.NoError(t, server.Pause())
		err := archive.Put(b, "during", nil)
		require.NoError(t, server.Resume())
		require.ErrorContains(t, err, "has not responded")
		require.NoError(t, archive.Put(b, "after", nil))
	})
}
