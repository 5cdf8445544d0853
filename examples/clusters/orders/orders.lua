#!lua name=orders
-- Queues an order, unless its payment has been seen before.
server.register_function('pay', function(_, args)
  return server.call('SADD', 'paid', args[1]) == 1 and server.call('RPUSH', 'queue', args[1])
end)

-- Records a shipment and acknowledges its order, atomically.
server.register_function('ship', function(_, args)
  return server.call('LREM', 'queue', 1, args[1]) == 1 and server.call('RPUSH', 'shipped', args[1])
end)
