package oracle

const ClusterID = "sim"
