"""Methods that exist so that programs written for ssb-server 16 work with this peer.

Only local programs reach them: on the Unix socket, or on the normal port with the own key.
"""
