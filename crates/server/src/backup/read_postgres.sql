DECLARE archived NO SCROLL CURSOR FOR SELECT {values} FROM {table} ORDER BY {first}
