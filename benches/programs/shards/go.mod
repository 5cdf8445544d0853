module shards

go 1.21
