-- What MySQL Router reads about a cluster. In production, MySQL Shell writes it; neither Debian nor conda-forge has that program.
-- Router takes only the list of servers from here. It asks the servers themselves which of them is the primary.
CREATE DATABASE mysql_innodb_cluster_metadata;
USE mysql_innodb_cluster_metadata;
CREATE VIEW schema_version AS SELECT 2 AS major, 1 AS minor, 0 AS patch;
CREATE VIEW v2_this_instance AS SELECT 'muster' AS cluster_id, 'muster' AS cluster_name, 'gr' AS cluster_type;
CREATE TABLE v2_gr_clusters (cluster_id CHAR(36) PRIMARY KEY, cluster_name TEXT, group_name CHAR(36));
INSERT INTO v2_gr_clusters VALUES ('muster', 'muster', @@group_replication_group_name);
CREATE TABLE v2_cs_members (cluster_id CHAR(36) PRIMARY KEY, clusterset_id CHAR(36));
CREATE TABLE v2_routers (router_id INT PRIMARY KEY, router_name TEXT, address TEXT, version TEXT, last_check_in DATETIME, attributes JSON, options JSON);
INSERT INTO v2_routers (router_id, router_name, address, attributes) VALUES (1, 'muster', '127.0.0.1', '{}');
CREATE TABLE v2_instances (mysql_server_uuid CHAR(36) PRIMARY KEY, cluster_id CHAR(36), endpoint TEXT, xendpoint TEXT, attributes JSON, label TEXT);
INSERT INTO v2_instances
SELECT member_id, 'muster', CONCAT(member_host, ':', member_port), NULL, '{}', member_id FROM performance_schema.replication_group_members;
CREATE USER router IDENTIFIED BY 'router';
GRANT SELECT, UPDATE ON mysql_innodb_cluster_metadata.* TO router;
GRANT SELECT ON performance_schema.* TO router;
