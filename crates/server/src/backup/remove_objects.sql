DROP TABLE archived_objects
