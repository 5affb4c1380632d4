"""A Django shop that shares one client, and already uses it while it is imported."""

import os

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import JsonResponse
from django.urls import path

from stanchion import Stanchion

settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"])
app = get_wsgi_application()
stanchion = Stanchion(os.environ["BASE"], api_key=os.environ["KEY"], max_retries=30)
# The gateway counts the requests that later use this connection without the header.
locations = stanchion.list_locations(headers={"x-process": "parent"})


def create_cart(request, sku):
    return JsonResponse(stanchion.create_reservation({"lines": [{"sku": sku, "quantity": 1}]}))


def get_cart(request, id):
    # A retry could hide that another process has taken the response.
    return JsonResponse(stanchion.get_reservation(id, max_retries=0))


urlpatterns = [path("buy/<sku>", create_cart), path("carts/<id>", get_cart)]
