FETCH 256 FROM archived
