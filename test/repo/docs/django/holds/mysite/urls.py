from django.urls import path
from shop import views

urlpatterns = [
    path("shows/<int:show_id>/orders", views.place_order),
    path("orders/<int:order_id>/pay", views.pay),
]
