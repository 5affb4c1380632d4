SELECT {values} FROM {table}
