package oracle

// ClusterID is the ID of every simulated cluster.
const ClusterID = "sim"
