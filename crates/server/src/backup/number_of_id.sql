(SELECT number FROM {target} WHERE id = ?)
