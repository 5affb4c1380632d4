(SELECT id FROM {target} WHERE number = {column})
